import FHIR
import Foundation
import TestSupport
import Testing

/// `_summary` and `_elements` on single resources.
@Suite struct ResourceSubsetTests {
    private static let system = "http://terminology.hl7.org/CodeSystem/v3-ObservationValue"
    private static let tag = #"{"system":"\#(system)","code":"SUBSETTED"}"#
    private static let absent = #"{"extension":[{"url":"urn:absent","valueCode":"unknown"}]}"#

    /// The members of an Observation, by a letter each.
    private static let members: [Character: String] = [
        "t": #""text":{"status":"generated","div":"<div>x</div>"}"#,
        "e": #""extension":[{"url":"urn:e","valueDecimal":1.0}]"#,
        "m": #""modifierExtension":[{"url":"urn:m","valueDecimal":1.10}]"#,
        "s": #""status":"final","_status":\#(absent)"#,
        "c": #""code":\#(absent)"#,
        "p": #""subject":\#(absent)"#,
        "i": #""_issued":\#(absent)"#,
        "v": #""valueQuantity":{"value":1.50e0}"#,
        "n": #""note":[{"text":"n"}]"#,
        "K": #""component":[{"id":"k","code":{"text":"k"},"interpretation":[{"text":"high"}]}]"#,
        "k": #""component":[{"code":{"text":"k"}}]"#,
    ]

    private static func observation(_ letters: String, tags: String) -> String {
        #"{"resourceType":"Observation","id":"o","meta":{"versionId":"1","tag":[\#(tags)]},"#
            + letters.compactMap { members[$0] }.joined(separator: ",") + "}"
    }

    private func subset(_ query: String, of json: String) throws -> String {
        let subset = try #require(try ResourceSubset.requested(by: try QueryString.pairs(query)))
        return String(decoding: try subset.apply(to: Array(json.utf8)), as: UTF8.self)
    }

    @Test(arguments: [
        ("_summary=true", "mscivk"), ("_summary=text", "tsc"), ("_summary=data", "emscpivnK"),
        ("_elements=note,issued", "mscin"), ("_elements=value", "mscv"),
        ("_elements=value[x]", "mscv"), ("_elements=valueQuantity", "mscv"),
        ("_elements=valueString,unknown,.", "msc"), ("_elements=component.code", "mscK"),
        ("_elements=Observation.note,Patient.text", "mscn"),
        ("_elements=text&_elements=extension&_summary=true", "temsc"),
    ])
    func keepsExactlyTheseMembers(query: String, letters: String) throws {
        let whole = Self.observation("temscpivnK", tags: #"{"code":"own"}"#)
        let expected = Self.observation(letters, tags: #"{"code":"own"},"# + Self.tag)
        #expect(try subset(query, of: whole) == expected)
        #expect(try subset(query, of: expected) == expected)
    }

    @Test func aSummaryReachesIntoDatatypesAndNestedResources() throws {
        let bundle = """
            {"resourceType":"Bundle","type":"collection","entry":[{"resource":
            {"resourceType":"DocumentReference","status":"current","custodian":{"display":"c"},
            "content":[{"attachment":{"title":"t","data":"AA=="}}]}}]}
            """
        let summary = try subset("_summary=true", of: bundle)
        #expect(summary.hasSuffix(#""current","content":[{"attachment":{"title":"t"}}]}}]}"#))
    }

    @Test func parametersAskForTheWholeOrAreRefused() throws {
        for query in ["", "_summary=false", "_summary=&_elements="] {
            #expect(try ResourceSubset.requested(by: try QueryString.pairs(query)) == nil)
        }
        for query in ["_summary=count", "_summary=yes", "_summary=true&_summary=text"] {
            #expect(throws: FHIR.Issue.self) {
                try ResourceSubset.requested(by: try QueryString.pairs(query))
            }
        }
    }

    @Test(.enabled(if: SharedData.isPresent, Comment(rawValue: SharedData.absence)))
    func subsetsOfValidResourcesAreValid() throws {
        // A reference to a contained resource stays when `contained` is left out.
        func errors(_ json: [UInt8]) -> [FHIR.Issue] {
            ResourceValidator().validate(bytes: json)
                .filter { $0.isError && !$0.diagnostics.contains("ref-1") }
        }
        for url in SharedData.files("fhir-r4-examples") {
            let whole = try SharedData.bytes(url)
            guard errors(whole).isEmpty else { continue }
            for subset in [ResourceSubset.summary, .text, .data, .elements([:])] {
                #expect(errors(try subset.apply(to: whole)) == [], "\(url.path) \(subset)")
            }
        }
    }
}
