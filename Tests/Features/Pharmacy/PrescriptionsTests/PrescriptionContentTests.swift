import FHIR
import Foundation
import LedgerCore
import PrescriptionsContract
import RecordStore
import Testing

@testable import Prescriptions

struct PrescriptionContentTests {
    @Test func aDisclosureHidesTheDiagnosisAndShowsAnyChange() throws {
        let content = Array(
            """
            {"resourceType":"MedicationRequest","reasonCode":[{"text":"Otitis"}],
            "dispenseRequest":{"quantity":{"value":30}}}
            """
            .utf8)
        let secret = Digest.sha256([1])
        let signed = Commitment(content: content, secret: secret) {
            ElementLines.visit(content, $0)
        }
        var disclosure = OrderDisclosure.make(content, secret: secret)
        #expect(!String(decoding: Wire.encode(disclosure), as: UTF8.self).contains("Otitis"))
        #expect(
            try OrderDisclosure.open(disclosure, signed: signed).quantity?.digits
                == "30")
        let place = try #require(disclosure.pieces.firstIndex { $0.element.contains("30") })
        disclosure.pieces[place].element.replace("30", with: "90")
        #expect(throws: (any Error).self) { try OrderDisclosure.open(disclosure, signed: signed) }
    }
}
