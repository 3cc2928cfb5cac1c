import FHIR
@testable import Formulary
import Testing

@Suite struct PackSizeTests {
    private static let syrup = "Amoxicillin 250 mg/5 mL syrup"
    private static let tablets = "Amlodipine 5 mg tablets"

    private func count(_ value: String, _ unit: String?, _ name: String, pack: String? = nil) throws
        -> Int?
    {
        let json = #"{"value":\#(value)\#(unit.map { #","unit":"\#($0)""# } ?? "")}"#
        let quantity = QuantityView(json: try JSONDocument(parsing: Array(json.utf8)).root)
        return PackSize.count(for: quantity, pack: pack.flatMap { PackSize($0) }, name: name)
    }

    @Test func eachPackThatIsBegunCounts() throws {
        #expect(try count("75", "mL", Self.syrup, pack: "100 mL") == 1)
        #expect(try count("100", "ml", Self.syrup, pack: "bottle of 100 mL") == 1)
        #expect(try count("101", "mL", Self.syrup, pack: "100ml") == 2)
        #expect(try count("75", "mL", Self.syrup, pack: "1 mL") == 75)
        #expect(try count("2", "bottles", Self.syrup, pack: "100 mL") == 2)
        #expect(try count("2", "bottles", Self.syrup) == 2)
        #expect(try count("150", "mL", Self.syrup + " 100 mL") == 2)
        #expect(try count("60", "g", "Hydrocortisone 1% cream 30 g") == 2)
        #expect(try count("200", "puffs", "Salbutamol inhaler, 200 doses") == 1)
        #expect(try count("30", "tablets", Self.tablets, pack: "28 tablets") == 2)
        #expect(try count("30", "tablets", Self.tablets, pack: "1 tablet") == 30)
        #expect(try count("30", nil, Self.tablets, pack: "tablet") == 30)
        #expect(try count("1", "tablet", Self.tablets) == 1)
    }

    @Test func anUnknownNumberOfPacksIsNotGuessed() throws {
        #expect(try count("75", "mL", Self.syrup) == nil)
        #expect(try count("75", "mL", Self.syrup + ", bottle") == nil)
        #expect(try count("75", "mL", Self.syrup, pack: "bottle") == nil)
        #expect(try count("75", nil, Self.syrup) == nil)
        #expect(try count("75", "tablets", Self.syrup) == nil)
        #expect(try count("1", "bottle", Self.syrup, pack: "1 mL") == nil)
        #expect(try count("30", "g", "Hydrocortisone 1% cream", pack: "100 mL") == nil)
        #expect(try count("200", "puffs", "Salbutamol 100 mcg inhaler") == nil)
        #expect(try count("30", "tablets", Self.tablets + ", pack of 30") == nil)
        #expect(try count("30", "tablets", Self.tablets + " x 30") == nil)
        #expect(try count("30", "tablets", Self.tablets) == nil)
        #expect(try count("30", nil, Self.tablets) == nil)
        #expect(try count("20", "tablets", "Co-codamol 30/500 tablets") == nil)
        #expect(try count("2", "packs", Self.tablets) == nil)
        for text in ["100", "0 mL", "pack of 30", "2 x 100 mL"] { #expect(PackSize(text) == nil) }
    }
}
