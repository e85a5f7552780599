# A boot sector that appends four records per second to its disk, one in each sector. recorder.py builds and judges it.
#
# A record has two 16-bit numbers: the boot that wrote it, and how many records of another instance that boot has met.
# After each write, the line "SECTOR BOOT" in hexadecimal goes to the serial port as its acknowledgement.
	.code16
	.set ORIGIN, 0x7c00
	.set RECORD, 0x8000
	.set READ, 0x4200
	.set WRITE, 0x4300
start:	xor %ax, %ax
	mov %ax, %ds
	mov %ax, %ss
	mov $ORIGIN, %sp
	sti
	xor %bp, %bp		# the number of this boot
	xor %di, %di		# the records of other instances
skip:	call next
	jz first
	mov RECORD, %bp
	jmp skip
first:	inc %bp
append:	mov %bp, RECORD
	mov %di, RECORD + 2
	mov $WRITE, %ax
	call disk
	mov sector - start + ORIGIN, %bx
	call hex
	mov $32, %al
	out %al, %dx
	mov %bp, %bx
	call hex
	mov $10, %al
	out %al, %dx
	mov $4, %cx
1:	hlt
	loop 1b
2:	call next
	jz append
	inc %di
	jmp 2b

# Reads the next sector, and sets the zero flag if it is empty.
next:	incw sector - start + ORIGIN
	mov $READ, %ax
	call disk
	cmpw $0, RECORD
	ret

disk:	pusha
	movw $1, count - start + ORIGIN
	mov $packet - start + ORIGIN, %si
	mov $0x80, %dl
	int $0x13
	popa
	jc disk
	ret

# Prints %bx, and leaves the port in %dx.
hex:	mov $0x3f8, %dx
	mov $4, %cx
1:	rol $4, %bx
	mov %bl, %al
	and $15, %al
	add $48, %al
	cmp $58, %al
	jb 2f
	add $39, %al
2:	out %al, %dx
	loop 1b
	ret

packet:	.word 16
count:	.word 1, RECORD, 0
sector:	.quad 0
	.org 510
	.word 0xaa55
