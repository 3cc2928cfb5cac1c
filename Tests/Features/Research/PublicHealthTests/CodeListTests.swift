import FHIR
import FHIRAPI
import NodeSupport
@testable import PublicHealth
import Testing

@Suite struct CodeListTests {
    private func read(_ members: String) throws -> CodeList {
        try CodeList(valueSet: Array(#"{"resourceType":"ValueSet",\#(members)}"#.utf8))
    }

    @Test func icdCodesCoverTheirSubdivisionsInEveryEdition() throws {
        let part = #"{"system":"\#(CodeList.icd10)","concept":[{"code":"#
        let list = try read(
            #""compose":{"include":[\#(part)"B05"}]}],"exclude":[\#(part)"B05.4"}]}]}"#)
        let cases = [
            ("-cm", "B05.9", true), ("", "B059", true), ("", "B05.4", false), ("", "B06", false),
        ]
        for (edition, code, isListed) in cases {
            let found = list.match([.init(system: CodeList.icd10 + edition, code: code)])
            #expect((found != nil) == isListed, "\(code)")
        }
        #expect(list.match([.init(system: "urn:other", code: "B05")]) == nil)
    }

    @Test func aNestedExpansionIsRead() throws {
        let list = try read(
            #""expansion":{"contains":[{"contains":[{"system":"urn:s","code":"1"}]}]}"#)
        #expect(list.included == [.init(system: "urn:s", code: "1")])
    }

    @Test func theDefaultListReadsBack() throws {
        let list = try CodeList(valueSet: CodeList.standard.valueSet.bytes)
        #expect(Set(list.included) == Set(CodeList.standard.included))
    }

    @Test(arguments: [
        (#""compose":{"include":[{"system":"urn:s","filter":[{}]}]}"#, "filter"),
        (#""compose":{"include":[{"concept":[{"code":"1"}]}]}"#, "needs a system"),
        (#""expansion":{"total":2,"contains":[{"system":"urn:s","code":"1"}]}"#, "incomplete"),
        (#""expansion":{"contains":[{"system":"\#(CodeList.icd10)","code":"b05"}]}"#, "malformed"),
        (#""status":"active""#, "no codes"), (",", "cannot be read"),
    ])
    func aListThatWouldMissCasesIsRefused(members: String, cause: String) {
        let error = #expect(throws: NodeError.self) { try read(members) }
        #expect(error?.message.contains(cause) == true)
    }
}
