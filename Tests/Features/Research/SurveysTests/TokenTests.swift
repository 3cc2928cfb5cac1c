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
        let blinding = try Blinding(modulus: hex("n"))
        func finalize(_ name: String) throws -> String {
            try blinding.finalize(hex(name), of: hex("msg"), inverse: hex("inv"))
        }
        let blinded = try blinding.blind(hex("msg"), inverse: hex("inv"), salt: bytes("salt"))
        #expect(blinded == hex("blinded_msg"))
        for modulus in ["", "ff", "00" + hex("n").dropFirst(2), hex("n").dropLast() + "0"]
            as [String]
        {
            #expect(throws: CryptoKitError.self) { try Blinding(modulus: modulus) }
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

    /// Each of the 7 stays behind with probability 2/7, so chance fails this once in 10^28 runs.
    @Test func anybodyMayBeMissingFromAUnanimousBatch() {
        let question = SurveyQuestion(title: "Stay", medicine: nil, effects: [], batch: 5)
        for dissenter in UInt8(0)..<7 {
            let results = (0..<200).map { _ in
                var survey = Survey(question, modulus: "", number: 1)
                var ballots = Ballots(key: Data())
                for n in UInt8(0)..<7 {
                    _ = ballots.cast([n == dissenter ? 0 : 4], nonce: [n], in: &survey)
                }
                return survey.counts
            }
            #expect(Set(results) == [[0, 0, 0, 0, 5], [1, 0, 0, 0, 4]])
        }
    }

    @Test func aSecondOrExchangedKeyIsNoticed() throws {
        let question = SurveyQuestion(title: "Stay", medicine: nil, effects: [], batch: 5)
        let both = ["first", "second"].map { Survey(question, modulus: $0, number: 1) }
        #expect(SurveyList(surveys: [both[0]]).isConsistent)
        #expect(!SurveyList(surveys: both).isConsistent)
        let text = String(decoding: try JSONEncoder().encode(both[0]), as: UTF8.self)
        let exchanged = try JSONDecoder().decode(
            Survey.self, from: Data(text.replacing("first", with: "second").utf8))
        #expect(!SurveyList(surveys: [exchanged]).isConsistent)
    }
}
