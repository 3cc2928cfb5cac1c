import FHIR
import HL7v2Parser
@testable import PublicHealth
import TestSupport
import Testing

/// One truth, in the shapes that laboratories give it through FHIR and HL7.
@Suite struct NotifiableResultTests {
    /// A value as OBX-2 and OBX-5, with a flag.
    private typealias Shape = (type: String, value: String, flag: String)

    private static let ofListedTest: [ResultSign: [Shape]] = [
        .positive: [
            ("ST", "Detected", ""), ("TX", "POSITIVE", "A"), ("ST", "Reactive", ""),
            ("CE", "260373001^^SCT", ""), ("CWE", "P1^^L^10828004^^SCT", ""), ("NM", "23", "POS"),
            ("ST", "", "DET"), ("ST", "nachgewiesen", ""), ("ST", "DETECTED (Ct 22.4)", "A"),
        ],
        .negative: [
            ("ST", "Not detected", ""), ("TX", "nicht nachgewiesen", ""), ("ST", "", "NEG"),
            ("ST", "Non-reactive", "N"), ("CWE", "260415000^Not detected^SCT", ""),
        ],
        .unclear: [
            ("ST", "equivocal", ""), ("NM", "23", ""), ("SN", "^1^:^160", ""), ("NM", "9", "H"),
            ("ST", "Not detected", "POS"), ("ST", "positive?", ""), ("CE", "X7^^L", ""),
        ],
    ]
    private static let ofCulture: [ResultSign: [Shape]] = [
        .positive: [
            ("CE", "27268008^^SCT", ""), ("CWE", "S1^^L^27268008^Salmonella^SCT", "A"),
            ("ST", "Salmonella spp. isolated", ""), ("TX", "Neisseria meningitidis", ""),
            ("ST", "Salmonella Typhi", ""), ("ST", "Neisseria meningitidis serogroup B", ""),
            ("ST", "Shigella and Salmonella spp. isolated", ""),
        ],
        .negative: [
            ("ST", "No Salmonella isolated", ""), ("TX", "Salmonellen nicht nachgewiesen", ""),
            ("ST", "No Salmonella, Shigella or Campylobacter isolated", ""),
            ("ST", "Negative for Salmonella", ""), ("ST", "Escherichia coli", "A"),
            ("ST", "No Salmonella, Shigella, Campylobacter or E. coli O157 isolated", ""),
            ("ST", "Salmonella, Shigella and Campylobacter NOT isolated", ""),
            ("ST", "Culture negative for Salmonella and Shigella", ""),
            ("ST", "No malaria parasites seen", ""),
            ("ST", "Clear lungs. No evidence of active tuberculosis.", ""),
        ],
        .unclear: [
            ("ST", "Salmonella cannot be excluded", ""), ("ST", "Salmonella (-)", ""),
            ("CE", "27268008^^SCT", "NEG"), ("CE", "27268008^Salmonella not found^SCT", ""),
            ("ST", "No Shigella, Salmonella isolated", ""), ("ST", "Mycobacterium bovis", "A"),
            ("ST", "No Shigella isolated. Salmonella spp. isolated.", ""),
            ("ST", "Salmonella isolated, no Shigella or Campylobacter", ""),
            ("ST", "No growth. Salmonella isolated", ""),
        ],
    ]

    @Test func aTruthGivesAReportNothingOrAQuestion() async throws {
        let judge = ResultJudge(.standard)
        let tables = try MappingTables()
        for await item in Soak.cases(usual: 400, long: 20_000) {
            var random = item.random
            let truths: [ResultSign] = [.positive, .negative, .unclear]
            let truth = try #require(truths.randomElement(using: &random))
            let isCulture = Bool.random(using: &random)
            let shapes = (isCulture ? Self.ofCulture : Self.ofListedTest)[truth] ?? []
            let shape = try #require(shapes.randomElement(using: &random))
            let code = isCulture ? "625-4" : "94500-6"
            // An organism is a finding only as the value of the culture itself.
            let layouts = isCulture && truth == .positive ? 2 : 4
            let records =
                try Bool.random(using: &random)
                ? hl7(shape, code, tables)
                : fhir(shape, code, layout: .random(in: 0..<layouts, using: &random))
            let all = try records.map { try JSONDocument(parsing: $0).root }
            let verdicts =
                judge.verdicts(of: all[0], members: Array(all.dropFirst()))
                + all.dropFirst().flatMap { judge.verdicts(of: $0) }
            let signs = verdicts.map(\.sign).filter { $0 != .negative }
            #expect(signs == (truth == .negative ? [] : [truth]), "\(shape), \(item)")
        }
    }

    @Test func aConclusionIsReportedOnceAndImmunityNever() throws {
        let judge = ResultJudge(.standard)
        let organism = concept("27268008^^SCT")
        let report = try read(
            #"{"resourceType":"DiagnosticReport","conclusionCode":[\#(organism)]}"#)
        let isolate = try read(#"{"code":{"text":"Organism"},"valueCodeableConcept":\#(organism)}"#)
        #expect(judge.verdicts(of: report).map(\.sign) == [.positive])
        #expect(judge.verdicts(of: report, members: [isolate]).isEmpty)
        let immune = try read(#"{"code":{"text":"Rubella IgG"},"valueString":"positive"}"#)
        #expect(judge.verdicts(of: immune).isEmpty)
    }

    @Test func aValueIsJudgedWithWhatStandsBesideIt() throws {
        let judge = ResultJudge(.standard)
        func text(_ value: String) -> String { #""valueString":"\#(value)""# }
        func note(_ text: String) -> String { #","note":[{"text":"\#(text)"}]"# }
        let number = #""valueQuantity":{"value":0.12,"unit":"index"}"#
        let abnormal = #","interpretation":[{"coding":[{"code":"A"}]}]"#
        let parent = #","derivedFrom":[{"type":"Observation","display":"Salmonella enterica"}]"#
        let cycles = #""valueQuantity":{"value":18,"unit":"Ct"},"referenceRange":[{"text":"<38"}]"#
        let report = #""resourceType":"DiagnosticReport","#
        let denied = #""conclusion":"Not detected","conclusionCode":[\#(concept("27268008^^SCT"))]"#
        let cases: [(test: String, stated: String, sign: ResultSign?)] = [
            ("X^Exposure to^L", text("Neisseria meningitidis"), .unclear),
            ("X^Previous culture^L", text("Salmonella isolated"), .unclear),
            ("625-4^^LN", text("No growth") + note("Addendum: Salmonella isolated"), .unclear),
            ("625-4^^LN", text("S. Infantis isolated") + abnormal, .unclear),
            ("X^Ciprofloxacin^L", text("S") + parent, .unclear),
            ("94309-2^^LN", text("Detected") + note("SARS-CoV-2 RNA detected"), .positive),
            ("94500-6^^LN", text("Negative") + note("This does not rule out COVID-19."), nil),
            ("94500-6^^LN", text("Pending") + #","status":"registered""#, nil),
            ("13950-1^^LN", number + #","referenceRange":[{"text":"<0.80"}]"#, nil),
            ("625-4^^LN", text("No growth") + note("Day 3: Salmonella Enteritidis"), .unclear),
            ("625-4^^LN", text("No growth") + note("Culture includes Salmonella."), nil),
            ("94500-6^^LN", text("Not detected") + note("Repeat run is POSITIVE"), .unclear),
            ("94500-6^^LN", text("Detected") + note("False positive, disregard"), .unclear),
            ("X^Pertussis IgG^L", number + note("Suggests recent pertussis"), .unclear),
            ("94500-6^^LN", cycles, .unclear),
            ("625-4^^LN", report + denied, .unclear),
            ("625-4^^LN", report + #""text":{"div":"<div>Salmonella Typhi</div>"}"#, .unclear),
            ("625-4^^LN", report + #""presentedForm":[{"title":"Report"}]"#, .unclear),
            ("X^MPXV DNA^L", text("Detected"), .unclear),
            ("X^Stain^L", text("Acid-fast bacilli seen 3+"), .unclear),
            ("X^Rubella screen^L", text("Immune"), nil),
            ("X^COVID-19 vaccinated^L", text("Yes"), nil),
        ]
        for (test, stated, sign) in cases {
            let result = try read(#"{"code":\#(concept(test)),\#(stated)}"#)
            let signs = judge.verdicts(of: result).map(\.sign)
            #expect(signs.first { $0 != .negative } == sign, "\(test) \(stated)")
        }
        let isolate = try read(#"{"code":{"text":"Organism"},"valueString":"Salmonella"}"#)
        let zero = try read(#"{"code":{"text":"Colony count"},"valueQuantity":{"value":0}}"#)
        let found = try #require(judge.verdicts(of: isolate).first)
        #expect(judge.contradicts(zero, found, of: isolate))
        let titre = try read(
            #"{"valueRatio":{"numerator":{"value":1},"denominator":{"value":160}}}"#)
        #expect(ResultJudge.summary(of: titre) == ["Result: 1:160"])
    }

    private func read(_ text: String) throws -> JSONView {
        try JSONDocument(parsing: Array(text.utf8)).root
    }

    /// The report, and then its Observations.
    private func hl7(_ shape: Shape, _ code: String, _ tables: MappingTables) throws -> [[UInt8]] {
        let text =
            "MSH|^~\\&|LIS|LAB|CAIRN|HOSP|20260301120000+0100||ORU^R01|1|P|2.5.1\r"
            + "PID|1||4711^^^HIS^MR||Okafor^Ada||19800203|F\rOBR|1||F1|\(code)^^LN\r"
            + "OBX|1|\(shape.type)|\(code)^^LN||\(shape.value)|||\(shape.flag)|||F\r"
        let message = try HL7Message(parsing: Array(text.utf8))
        let mapped = try MappedMessage(message, tables: tables) { _ in 0 }
        return ["DiagnosticReport", "Observation"].flatMap { type in
            mapped.drafts.filter { $0.type == type }.map {
                $0.resource(over: nil, links: [.patient: "Patient/1", .original: "Binary/1"]).json
            }
        }
    }

    /// A result, and then its members.
    private func fhir(_ shape: Shape, _ code: String, layout: Int) -> [[UInt8]] {
        var stated = ""
        if ["CE", "CWE"].contains(shape.type) {
            stated = #","valueCodeableConcept":\#(concept(shape.value))"#
        } else if shape.type == "NM" {
            stated = #","valueQuantity":{"value":\#(shape.value)}"#
        } else if !shape.value.isEmpty {
            stated = #","valueString":"\#(shape.value)""#
        }
        if !shape.flag.isEmpty {
            stated += #","interpretation":[{"coding":[{"code":"\#(shape.flag)"}]}]"#
        }
        let test = #""code":\#(concept(code + "^^LN"))"#
        let plain = #""code":{"text":"Result"}"#
        let bodies: [String] =
            switch layout {
            case 0: [test + stated]
            case 1: [#"\#(plain),"component":[{\#(test)\#(stated)}]"#]
            case 2: [#"\#(test),"component":[{\#(plain)\#(stated)}]"#]
            default: [test, plain + stated]
            }
        return bodies.map { Array(#"{"resourceType":"Observation","status":"final",\#($0)}"#.utf8) }
    }

    /// Of a CWE.
    private func concept(_ value: String) -> String {
        let parts = value.split(separator: "^", omittingEmptySubsequences: false).map(String.init)
        let systems = ["SCT": CodeList.snomed, "LN": CodeList.loinc]
        let codings = stride(from: 0, to: parts.count, by: 3).map { start -> String in
            let display = parts[start + 1].isEmpty ? "" : #","display":"\#(parts[start + 1])""#
            let system = systems[parts[start + 2]] ?? "urn:local"
            return #"{"system":"\#(system)","code":"\#(parts[start])"\#(display)}"#
        }
        return #"{"coding":[\#(codings.joined(separator: ","))]}"#
    }
}
