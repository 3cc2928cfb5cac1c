import Crypto
import CryptoExtras
import Foundation
import Identity
import LedgerCore
@testable import Surveys
import TestSupport
import Testing

@Suite struct SurveyTokenTests {
    @Test func theVectorOfRFC9474Holds() throws {
        let file = URL(filePath: SourceTree.root + "/Tests/Vectors/rfc9474/vector.json")
        let vector = try JSONDecoder().decode([String: String].self, from: Data(contentsOf: file))
        func hex(_ name: String) -> String { vector[name] ?? "" }
        func bytes(_ name: String) -> [UInt8] { Hex.decode(hex(name)) ?? [] }
        func finalize(_ name: String) throws -> String {
            try BlindRSA.finalize(hex(name), of: hex("msg"), inverse: hex("inv"), modulus: hex("n"))
        }
        let key = try _RSA.Signing.PrivateKey(
            n: bytes("n"), e: bytes("e"), d: bytes("d"), p: bytes("p"), q: bytes("q"))
        #expect(
            try BlindRSA.sign(hex("blinded_msg"), key: key.derRepresentation) == hex("blind_sig"))
        #expect(try finalize("blind_sig") == hex("sig"))
        #expect(throws: CryptoKitError.self) { try finalize("blinded_msg") }
        #expect(try BlindRSA.isValid(hex("sig"), of: hex("msg"), modulus: hex("n")))
        #expect(try !BlindRSA.isValid(hex("sig"), of: hex("salt"), modulus: hex("n")))
    }

    @Test func aSecondOrExchangedKeyIsNoticed() throws {
        let question = SurveyQuestion(title: "Stay", medicine: nil, effects: [], batch: 5)
        let both = ["first", "second"].map { Survey(question, modulus: $0) }
        #expect(SurveyList(surveys: [both[0]]).isConsistent)
        #expect(!SurveyList(surveys: both).isConsistent)
        let text = String(decoding: try JSONEncoder().encode(both[0]), as: UTF8.self)
        let exchanged = try JSONDecoder().decode(
            Survey.self, from: Data(text.replacing("first", with: "second").utf8))
        #expect(!SurveyList(surveys: [exchanged]).isConsistent)
    }
}
