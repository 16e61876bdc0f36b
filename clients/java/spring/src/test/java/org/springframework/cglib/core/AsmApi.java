package org.springframework.cglib.core;

import org.springframework.asm.SpringAsmInfo;

/**
 * Takes the place of Spring's class in the tests. Debian builds Spring 4.3 with a newer CGLIB, which asks for a version
 * of ASM that Spring lacks, so that no class could have a proxy.
 */
final class AsmApi {
    private AsmApi() {
    }

    static int value() {
        return SpringAsmInfo.ASM_VERSION;
    }
}
