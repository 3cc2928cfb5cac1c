import Crypto
import FHIR
import FoundationEssentials
import NodeSupport
@testable import PatientIdentity
import SampleData
import TestSupport
import Testing

@Suite("Asking other members in private")
struct PrivateMatchTests {
    private static func read(_ json: [UInt8]) throws -> Demographics {
        Demographics(try JSONDocument(parsing: json).root).forOtherMembers
    }

    @Test func onlyAMemberThatHasThePersonReadsTheQuestion() throws {
        var random = SeededGenerator()
        let people = SampleRegistrations(seed: random.next())
        let all = try (0..<24).map { try Self.read(people.first($0)) }
        let keys = Set(all.prefix(12).flatMap(\.matchKeys))
        for person in all {
            let secret = PrivateMatch.Secret()
            let envelope = try PrivateMatch.seal(
                person, to: try PrivateMatch.offer(keys, secret: secret))
            let isKnown = !person.matchKeys.isDisjoint(with: keys)
            #expect(try PrivateMatch.open(envelope, secret: secret) == (isKnown ? person : nil))
            #expect(try PrivateMatch.open(envelope, secret: PrivateMatch.Secret()) == nil)
        }
    }

    @Test func aSmallMembersOfferDoesNotShowWhetherItHasAnybody() throws {
        let secret = PrivateMatch.Secret()
        let offers = try [[], ["a"], ["a", "b", "c"]].map {
            try PrivateMatch.offer($0, secret: secret)
        }
        #expect(offers.map(\.count) == [16, 16, 16])
    }

    @Test func pointsThatAreNotTheContentsOpenNothing() throws {
        let person = try Self.read(
            Array(#"{"name":[{"family":"Ito","given":["Al"]}],"birthDate":"1961-04-12"}"#.utf8))
        let secret = PrivateMatch.Secret()
        let offer = try PrivateMatch.offer(person.matchKeys, secret: secret)
        let honest = try PrivateMatch.seal(person, to: offer)
        #expect(try PrivateMatch.open(honest, secret: secret) == person)
        let mixed = PrivateMatch.Envelope(
            points: honest.points + [offer[0]], wrappedKeys: honest.wrappedKeys,
            ciphertext: honest.ciphertext)
        #expect(try PrivateMatch.open(mixed, secret: secret) == nil)
        #expect(throws: NodeError.self) { try PrivateMatch.seal(person, to: [Data([1, 2])]) }
    }
}
