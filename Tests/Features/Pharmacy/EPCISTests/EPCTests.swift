import Testing

@testable import EPCIS

@Suite struct EPCTests {
    @Test(arguments: [
        ("id:sgtin:0614141.107346.2018", "01/10614141073464/21/2018"),
        ("id:sgtin:0614141.812345.a%2Fb.c", "shop/01/80614141123458/10/L1/21/a%2fb.c?17=280600"),
        ("class:lgtin:4012345.012345.998877", "01/4012345123456/10/998877"),
        ("idpat:sgtin:4012345.012345.*", "01/04012345123456"),
        ("id:sscc:0614141.1234567890", "00/106141412345678908"),
        ("id:sgln:0614141.12345.0", "414/0614141123452"),
        ("id:sgln:0614141.12345.400", "414/0614141123452/254/400"),
        ("id:pgln:0614141.12345", "417/0614141123452"),
        ("id:grai:0614141.12345.400", "8003/00614141123452400"),
        ("id:gdti:0614141.12345.400", "253/0614141123452400"),
        ("id:giai:4000001.111", "8004/4000001111"),
        ("id:gsrn:0614141.1234567890", "8018/061414112345678902"),
    ])
    func aURNEqualsItsDigitalLink(urn: String, path: String) {
        let urn = "urn:epc:" + urn
        let link = "https://example.com/" + path
        #expect(GS1Key.text(urn) == GS1Key.text(link))
        #expect(GS1Key.text(EPC(urn).uri) == GS1Key.text(urn))
    }

    @Test func identifiersAreTakenApart() {
        #expect(
            EPC("urn:epc:id:sgtin:0614141.812345.a%2Fb")
                == .sgtin(gtin: "80614141123458", serial: "a/b"))
        #expect(EPC("urn:epc:id:sscc:0614141.1234567890") == .sscc("106141412345678908"))
        let others = [
            "https://id.gs1.org/01/10614141073465/21/1", "urn:epc:id:sgtin:0614141.1073.1",
            "urn:epc:id:sgtin:..", "urn:epc:", "http://", "https://a/8003/0", "https://a/00/1", "",
        ]
        for uri in others { #expect(EPC(uri) == .other(uri)) }
    }
}
