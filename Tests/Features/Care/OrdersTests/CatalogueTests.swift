import ClinicalModel
import ConsoleKit
import FHIR
import NodeSupport
@testable import Orders
import Testing

struct CatalogueTests {
    private let catalogue: Catalogue

    init() throws { catalogue = try CatalogueFile.read(CatalogueStore.starterBytes) }

    private func json(_ members: String) throws -> JSONView {
        try JSONDocument(parsing: Array("{\(members)}".replacing("'", with: "\"").utf8)).root
    }

    /// "2823-3 >10 mmol/L" as a quantity, "2823-3 '>10'" as a string, "120/80" as components.
    private func members(_ short: String) -> String {
        let words = short.split(separator: " ", maxSplits: 1).map(String.init)
        guard words.count == 2 else {
            let parts = zip(["8480-6", "8462-4"], short.split(separator: "/"))
            return "'component':["
                + parts.map { "{\(members("\($0) \($1) mm[Hg]"))}" }.joined(separator: ",") + "]"
        }
        let code = "'code':{'coding':[{'system':'http://loinc.org','code':'\(words[0])'}]},"
        if words[1].hasPrefix("'") { return code + "'valueString':" + words[1] }
        let sign = words[1].prefix(while: "<>=".contains)
        let rest = words[1].dropFirst(sign.count).split(separator: " ")
        return code + "'valueQuantity':{'value':\(rest[0]),'code':'\(rest[1])'"
            + (sign.isEmpty ? "}" : ",'comparator':'\(sign)'}")
    }

    /// Each row is: value | expected | date of birth | sex | further members. Measured in 2020.
    private func check(_ table: String, _ judge: (JSONView, JSONView) -> String) throws {
        for line in table.split(separator: "\n") {
            let row = (line + "|||").split(separator: "|", omittingEmptySubsequences: false)
                .map(\.stripped)
            let born = row[2].isEmpty ? "1970-01-02" : row[2]
            let observation = try json(
                members(row[0]) + ",'effectiveDateTime':'2020-06-01T08:00:00Z'"
                    + (row[4].isEmpty ? "" : "," + row[4]))
            let verdict = judge(observation, try json("'birthDate':'\(born)','gender':'\(row[3])'"))
            #expect(verdict == row[1], "\(line)")
        }
    }

    @Test func aNameAloneRaisesAnAlarmButNeverReassures() throws {
        for (code, value, word) in [
            ("{'text':'potassium'}", "8.1", "Critical high"),
            ("{'text':'Potassium, serum'}", "5.6 mmol/L", "High"),
            (
                "{'coding':[{'system':'urn:lab','code':'7','display':'S-SODIUM'}]}", "110 mmol/L",
                "Critical low"
            ),
            ("{'text':'potassium'}", "4.1 mmol/L", "No range"),
            ("{'text':'Urine potassium'}", "40 mmol/L", "No range"),
            ("{'text':'Potassium'},'specimen':{'display':'Urine'}", "40 mmol/L", "No range"),
            (
                "{'text':'Potassium','coding':[{'system':'http://loinc.org','code':'2828-2'}]}",
                "40 mmol/L", "No range"
            ),
        ] {
            let result = try json(
                "'code':\(code),'valueString':'\(value)','effectiveDateTime':'2020'")
            let patient = try json("'birthDate':'1970-01-02'")
            #expect(catalogue.interpret(result, patient: patient).word == word, "\(code)")
        }
    }

    @Test func nothingIsNormalWithoutARangeThatApplies() throws {
        let range = "'referenceRange':[{'low':{'value':3},'high':{'value':6,'code':'mmol/L'}"
        try check(
            """
            2823-3 3.5 mmol/L | Normal
            2823-3 5.10 mEq/l | Normal
            2823-3 3.4 mmol/L | Low
            2823-3 6.2 mmol/L | High
            2823-3 6.21 mmol/L | Critical high
            2823-3 >6.2 mmol/L | Critical high
            2823-3 >=6.2 mmol/L | High
            2823-3 <2 mmol/L | Critical low
            2823-3 <4 mmol/L | Not interpreted
            1988-5 <3 mg/L | Normal
            1988-5 <10 mg/L | Not interpreted
            2823-3 '>10' | Critical high
            6298-4 '≥ 7,5 mmol/L (hemolyzed)' | Critical high
            2823-3 '>10 hemolysed' | Critical high
            2823-3 '4.2' | No range
            2823-3 'hemolyzed' | No range
            2823-3 16 mg/dL | No range
            2345-7 '5' | No range
            2345-7 5 mmol/L | Normal
            2345-7 1.9 mmol/L | Critical low
            4548-4 48 mmol/mol | No range
            8310-5 98.6 [degF] | Normal
            8310-5 105 [degF] | Critical high
            2276-4 200 ng/mL | Normal | | male
            2276-4 200 ng/mL | High | | female
            2276-4 200 ng/mL | No range
            2276-4 200 ng/mL | No range | 2004-01-01 | male
            8867-4 150 /min | Normal | 2020-03-01
            8867-4 150 /min | Critical high
            8867-4 110 /min | No range | 2019
            8867-4 70 /min | No range | unknown
            60/30 | Critical low
            60/30 | Normal | 2020-06-01
            120/95 | High
            120/<70 | Not interpreted
            2823-3 4 mmol/L | Critical high | | | 'interpretation':[{'coding':[{'code':'HH'}]}]
            2823-3 5 mmol/L | High | | | 'interpretation':[{'coding':[{'code':'H'}]}]
            2823-3 5.3 mmol/L | Normal | | | 'interpretation':[{'coding':[{'code':'N'}]}]
            2823-3 >10 mmol/L | Critical high | | | 'interpretation':[{'coding':[{'code':'H'}]}]
            718-7 3.1 gm/dL | Critical low | | | 'interpretation':[{'coding':[{'code':'N'}]}]
            1-8 9 mmol/L | High | | | 'interpretation':[{'coding':[{'code':'N'}]}],\(range)}]
            85354-9 '60/30' | Critical low
            85354-9 '60 / 30 mm[Hg]' | Critical low | | | 'interpretation':[{'coding':[{'code':'L'}]}]
            55284-4 '120/80 mmHg' | Normal
            55284-4 '120/80' | No range
            55284-4 '16/10 kPa' | No range
            777-3 4 10E9/L | Critical low
            6690-2 0.3 x10E3/uL | Critical low
            6690-2 7000 cells/mm3 | Normal
            2524-7 12 mmol/L | Critical high
            9269-2 '3' | Critical low
            2951-2 1400 mmol/L | Critical high, impossible
            29463-7 85 kg | Impossible | 2020-03-01
            2823-3 4 mmol/L | Doubtful | | | 'interpretation':[{'text':'Doubtful'}]
            2823-3 5.8 mmol/L | Normal | | | \(range)}]
            2823-3 '>10' | Critical high | | | \(range)}]
            2823-3 5 mg/dL | Not interpreted | | | \(range)}]
            2823-3 5.8 mmol/L | High | | | \(range),'age':{'high':{'value':1,'code':'a'}}}]
            2823-3 5.8 mmol/L | High | | male | \(range),'appliesTo':[{'text':'Female'}]}]
            1-8 9 U/L | High | | | 'referenceRange':[{'text':'2 - 8 U/L'}]
            1-8 5 U/L | Not interpreted | | | 'referenceRange':[{'text':'see note'}]
            """
        ) { catalogue.interpret($0, patient: $1).word }
    }

    @Test func impossibleValuesAreRefusedAndCriticalOnesAreNot() throws {
        try check(
            """
            2951-2 1400 mmol/L | refused
            2951-2 14 mmol/L | refused
            2951-2 >1400 mmol/L | refused
            2951-2 '1400' | refused
            2951-2 190 mmol/L | asked
            2823-3 45 mmol/L | refused
            2823-3 -4 mmol/L | refused
            2823-3 >10 mmol/L | saved
            718-7 135 g/dL | refused
            718-7 135 g/L | saved
            2345-7 5.5 mg/dL | asked
            29463-7 85 kg | refused | 2020-03-01
            29463-7 85 kg | refused | 2020
            29463-7 85 kg | saved
            29463-7 8.5 kg | asked
            29463-7 3 kg | refused | 2020-07-01
            8302-2 1.75 cm | refused
            8310-5 98.6 Cel | refused
            2708-6 101 % | refused
            80/120 | refused
            60/30 | saved
            0/0 | asked
            """
        ) { observation, patient in
            let warnings = try? Plausibility(catalogue, patient: patient).warnings([observation])
            return warnings.map { $0.isEmpty ? "saved" : "asked" } ?? "refused"
        }
        for typed in ["", "<", "<>1", "1,250", "1e3", "nan", "1.", "1.2.3", "1234567", "٤"] {
            #expect(MeasuredValue(typed) == nil, "\(typed)")
        }
    }

    @Test func aWeightIsComparedWithTheLastOne() throws {
        try check(
            """
            29463-7 28 kg | asked
            29463-7 137 [lb_av] | saved
            29463-7 137 kg | asked
            29463-7 28 kg | saved | 2011-01-01
            """
        ) { last, patient in
            Plausibility(catalogue, patient: patient)
                .weightChange(toKg: 62, at: "2025-06-01", from: last) == nil ? "saved" : "asked"
        }
    }

    @Test func aLocalCodeCountsOnlyInItsOwnSystem() throws {
        let file =
            "source = Ours\n[2823-3] K\nunit = mmol/L\nother codes = urn:a|K\ncritical = 3..6"
        let own = try CatalogueFile.read(Array(file.utf8))
        let words = try ["a", "b"].map {
            let result = "'code':{'coding':[{'system':'urn:\($0)','code':'K'}]},'valueString':'8'"
            return own.interpret(try json(result), patient: nil).word
        }
        #expect(words == ["Critical high", "No range"])
    }

    @Test func aFaultyFileIsRefusedWithItsLine() throws {
        let start = "\u{feff}source = Ours\r\n[2823-3] Potassium\r\nunit = mmol/L\r\n"
        let faults = [
            "refrence = 1..2": "4: unknown key", "reference = 5..3": "ascending",
            "reference = 3,5..5": "ascending", "reference = 0...5": "ascending",
            "reference = nan..": "ascending", "reference = adult: 1..2": "\"adult\"",
            "reference = 1y..1y: 1..2": "ages", "critical = 1..9; ..1y: 2..8": "never applies",
            "critical = 2..7\npossible = male ..1y: 3..9": "2: Potassium has a critical limit",
            "[2823-4] Other": "check digit", "[2823-3] Again": "used twice", "unit = g": "twice",
            "other units = g: 0": "factor", "performers = Clinic": "no department",
            "department = laboratory\nincludes = 718-7": "includes 718-7", "\0": "UTF-8",
        ]
        for (text, words) in faults {
            let error = #expect(throws: NodeError.self) {
                try CatalogueFile.read(Array((start + text).utf8))
            }
            #expect(error?.message.contains(words) == true, "\(text)")
        }
    }
}
