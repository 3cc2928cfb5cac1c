import CairnKit
import TestSupport
import Testing

@testable import BreakGlass
@testable import NodeTestSupport

@Suite(.features) struct WantedPatientTests {
    /// The same number with other separators and in another case.
    private func spelling(of number: String, _ random: inout SeededGenerator) -> String {
        number.map { character in
            let separator = ["", "", "", " ", "-", ".", "/", " - "].randomElement(using: &random)
            return (Bool.random(using: &random) ? character.uppercased() : "\(character)")
                + (character == number.last ? "" : separator ?? "")
        }.joined()
    }

    /// However a number is stored and typed, it finds exactly those who have it and the rest.
    @Test func aNumberWithANameOrBirthDateFindsExactlyItsHolders() async throws {
        var random = SeededGenerator(announcing: #function)
        let folder = try TestFolder()
        let node = try await TestNode(folder.path)
        let party = try SharingParty(node.node, node.caller)
        let numbers = ["ab12", "ab123", "ab21", "b12"]
        let names = [("Núñez-O'Hara", "ohara NUNEZ"), ("Moss", "moss"), ("Mossberg", "Mossberg")]
        let days = ["1980-05-17", "1980-05-18"]
        var people: [(record: Identifier, traits: [Int])] = []
        func draw() -> [Int] { [4, 3, 2].map { Int.random(in: 0..<$0, using: &random) } }
        for count in 0..<24 {
            let traits = draw()
            let system = count.isMultiple(of: 3) ? "" : #""system":"urn:site:\#(count % 3)","#
            let number = spelling(of: numbers[traits[0]], &random)
            let record = try await party.create(
                "Patient",
                #","identifier":[{\#(system)"value":"\#(number)"}],"#
                    + #""name":[{"family":"\#(names[traits[1]].0)","given":["Ada"]}],"#
                    + #""birthDate":"\#(days[traits[2]])""#)
            people.append((record, traits))
        }
        for _ in 0..<200 {
            let traits = draw()
            let given = [[0, 1], [0, 2], [0, 1, 2]][Int.random(in: 0..<3, using: &random)]
            var wanted = WireWantedPatient()
            wanted.value = spelling(of: numbers[traits[0]], &random)
            if given.contains(2) { wanted.birthDate = days[traits[2]] }
            if given.contains(1) { wanted.setName(names[traits[1]].1) }
            let found = try node.node.access.emergencies.find(wanted).map(\.record)
            let expected = people.filter { one in given.allSatisfy { one.traits[$0] == traits[$0] }
            }
            // With one salt in thousands, a wrong name has the right one's short digest.
            #expect(Set(found).isSuperset(of: expected.map(\.record)), "\(wanted)")
            if Set(["nunez", "ohara", "nunezohara", "moss", "mossberg", "ada"].map(wanted.digest))
                .count == 6
            {
                #expect(found.count == expected.count, "\(wanted)")
            }
        }
        try await node.stop()
    }
}
