import Testing

@testable import LedgerCore

@Suite struct DIDKeyTests {
    /// draft-msporny-base58, section 5.
    @Test(
        arguments: [
            (Array("Hello World!".utf8), "2NEpo7TZRRrLZSi2U"),
            (
                Array("The quick brown fox jumps over the lazy dog.".utf8),
                "USm3fpXnKG5EUBx2ndxBDMPVciP5hGey2Jh4NDv6gmeo1LkMeiKrLJUUBk6Z"
            ),
            ([0, 0, 0x28, 0x7f, 0xb4, 0xcd], "11233QC4"), ([], ""), ([0], "1"),
        ] as [([UInt8], String)]) func base58HasItsPublishedForm(_ bytes: [UInt8], _ text: String)
    {
        #expect(Base58.encode(bytes) == text)
    }

    /// The vectors of the did:key method's specification.
    @Test(arguments: [
        (
            StampScheme.ed25519, "3b6a27bcceb6a42d62a3a8d02a6f0d73653215771de243a63ac048a18b59da29",
            "did:key:z6MkiTBz1ymuepAQ4HEHYSF1H8quG5GLVVQR3djdX3mDooWp"
        ),
        (
            .p256, "037f235830dd3defa722ef1aa249d6a0ddbba4f990b0817538933f573640653542",
            "did:key:zDnaerDaTF5BXEavCrfRZEk316dpbLsfPDZ3WJ5hRTPFU2169"
        ),
        (
            .webauthn, "038a0ac59a2d3086e8a12a78fd4773a6d52a0ca61ef6c1419e15a05bcc6dafce7b",
            "did:key:zDnaerx9CtbPJ1q36T5Ln5wYt3MQYeGRG5ehnPAmxcf5mDZpv"
        ),
    ]) func aKeyHasItsPublishedIdentifier(_ scheme: StampScheme, _ hex: String, _ did: String)
        throws
    {
        let bytes = try #require(Hex.decode(hex))
        #expect(DIDKey.text(scheme, bytes) == did)
        #expect(DIDKey.text(.mldsa65, bytes) == nil)
    }
}
