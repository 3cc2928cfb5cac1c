@testable import Abroad
import FHIR
import FHIROperations
@testable import ChannelTestSupport
@testable import NodeTestSupport
import Testing

/// Ada of Northside and Lakeview visits Miramar. The steps share two networks.
@Suite(.features) struct AbroadTests {
    @Test func aPassCarriesAProvenSummaryUntilItEnds() async throws {
        try await TestNetwork.bridged(["Northside", "Lakeview"], ["Miramar", "Olivo"]) {
            home, abroad in
            let trip = try await Trip(home, abroad)
            try await trip.refusing()
            let visit = try await trip.visit()
            try await trip.reading(visit)
            try await trip.provingWithoutBystanders(visit)
            try await trip.identifying(visit)
            try await trip.writingNotes(visit)
            try await trip.withdrawing(visit)
            try await trip.travellingWithAGuardian()
            try await trip.hiding()
            try await trip.restoring()
            try await trip.erasing()
        }
    }

    @Test(arguments: [
        (#""id":"1","status":"completed","patient":{"reference":"Patient/1"}"#, true),
        (#""status":"not-done","patient":{"reference":"Patient/1"}"#, false),
        (#""status":"completed""#, false),
        (#""status":"completed","lotNumber":"1","patient":{"reference":"Patient/1"}"#, false),
    ])
    func anEntryMustSayWhatItsProofShows(members: String, matches: Bool) throws {
        let original = #"{"status":"completed","patient":{"reference":"urn:uuid:1"}}"#
        let entry = try JSONDocument(parsing: Array("{\(members)}".utf8)).root
        #expect(try SummaryExtract.entry(entry, matches: Array(original.utf8)) == matches)
    }
}
