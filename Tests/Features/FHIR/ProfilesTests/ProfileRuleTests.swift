import FHIR
import Foundation
import Testing

@testable import Profiles

@Suite struct ProfileRuleTests {
    private static let shared = [
        differential("n.1", "Extension", elements: "{id:'Extension'}"),
        differential("named", "Organization", elements: "{id:'Organization.alias',min:1}"),
        differential("base", "Patient", elements: "{id:'Patient.active',min:1}"),
        differential("base", "Patient", version: "2.1", elements: "{id:'Patient.gender',min:1}"),
        differential(
            "e", "Extension", "context:[{type:'element',expression:'Patient'}],",
            elements: """
                {id:'Extension',max:'1'},{id:'Extension.value[x]',type:[{code:'code'}]},
                {id:'Extension.extension:a.url',fixedUri:'a'}
                """),
        """
        {resourceType:'CodeSystem',url:'a:s',content:'complete',
        concept:[{code:'a',concept:[{code:'b'},{code:'c'}]},{code:'d'}]}
        """,
        """
        {resourceType:'ValueSet',url:'a:v',compose:{exclude:[{system:'a:s',concept:[{code:'c'}]}],
        include:[{system:'a:s',filter:[{property:'concept',op:'is-a',value:'a'}]},{system:'a:gone'}]}}
        """,
    ]

    /// Patients with these members must give exactly one finding with these words, or none.
    private func expect(
        _ elements: String, header: String = "", _ cases: KeyValuePairs<String, String?>
    ) throws {
        let all = Self.shared + [differential("p", "Patient", header, elements: elements)]
        let library = try ProfileLibrary([], stored: all.map(json), terms: nil)
        for (members, words) in cases {
            let found = try library.findings(json("{resourceType:'Patient',\(members)}"), "p")
            #expect(found.count == (words == nil ? 0 : 1), "\(members): \(found)")
            #expect(found.allSatisfy { $0.contains(words ?? "") }, "\(members): \(found)")
        }
    }

    private func sliced(_ name: String, _ kind: String, _ path: String, _ rules: String = "open")
        -> String
    {
        "{id:'Patient.\(name)',slicing:{ordered:true,rules:'\(rules)',"
            + "discriminator:[{type:'\(kind)',path:'\(path)'}]}},"
    }

    @Test func cardinalityTypesAndValues() throws {
        try expect(
            """
            {path:'Patient.name',max:'1'},{path:'Patient.name.family',min:1,maxLength:2},
            {path:'Patient.deceased[x]',type:[{code:'boolean'}]},
            {path:'Patient.multipleBirthInteger',maxValueInteger:3},
            {path:'Patient.birthDate',minValueDate:'1900-01-01'},{path:'Patient.photo.titel',min:1},
            {path:'Patient.address',fixedAddress:{city:'A'}},
            {path:'Patient.identifier',patternIdentifier:{system:'a:s'}}
            """,
            [
                "name:[{family:'A'}],address:[{city:'A'}],identifier:[{system:'a:s',value:'1'}]":
                    nil,
                "deceasedBoolean:true,multipleBirthInteger:3,birthDate:'1900-01-01'": nil,
                "name:[{text:'A'}]": "error Patient.name[0].family: Element 'family' is required",
                "name:[{family:'A'},{family:'B'}]": "has 2 items",
                "name:[{family:'ABC'}]": "2 characters",
                "deceasedDateTime:'2020'": "must be boolean, not dateTime",
                "multipleBirthInteger:4": "at most 3", "birthDate:'1899-12-31'": "at least",
                "address:[{city:'A',state:'B'}]": "exactly",
                "identifier:[{value:'1'}]": "must match",
                "photo:[{title:'A'}]": "unknown element titel",
            ])
    }

    @Test func bindingsDecideWhatTheyCanAndWarnOfTheRest() throws {
        try expect(
            """
            {id:'Patient.meta.tag',binding:{strength:'required',valueSet:'a:v'}},
            {id:'Patient.maritalStatus',binding:{strength:'extensible',valueSet:'a:v'}},
            {id:'Patient.gender',binding:{strength:'required',valueSet:'a:v|9'}}
            """,
            [
                "meta:{tag:[{system:'a:s',code:'b'}]}": nil,
                "meta:{tag:[{system:'a:s',code:'c'}]}": "error",
                "meta:{tag:[{system:'a:s',code:'d'}]}": "error", "meta:{tag:[{code:'b'}]}": "error",
                "meta:{tag:[{system:'a:gone',code:'b'}]}": "Not checked",
                "maritalStatus:{coding:[{system:'a:s',code:'d'}]}": "warning",
                "gender:'male'": "warning Patient.gender: Not checked",
            ])
    }

    @Test func additionalBindings() throws {
        for (purpose, words) in [
            "'required'": "error", "'extensible'": "should be", "'candidate'": nil,
            "'required'},{url:'any',valueBoolean:true": "Not checked",
        ] {
            try expect(
                """
                {id:'Patient.meta.tag',binding:{strength:'example',extension:[{
                url:'http://hl7.org/fhir/tools/StructureDefinition/additional-binding',extension:[
                {url:'valueSet',valueCanonical:'a:v'},{url:'purpose',valueCode:\(purpose)}]}]}}
                """, ["meta:{tag:[{system:'a:s',code:'d'}]}": words])
        }
    }

    @Test func invariants() throws {
        let rules = [
            "name": "family.matches(`^[A-Z]+$`)", "address": "city or line", "gender": "nothing(",
            "maritalStatus": "memberOf(`a:v`)", "photo": "title.matches(`(a+)+b`)",
            "telecom": "use.empty() implies (rank or period)",
            "managingOrganization": "resolve().conformsTo(`http://x/named`)",
        ].map { "{id:'Patient.\($0)',constraint:[{key:'pat-1',human:'No',expression:'\($1)'}]}" }
        try expect(
            rules.joined(separator: ","),
            [
                "name:[{family:'A'}],address:[{line:['a','b']}]": nil,
                "telecom:[{rank:2},{use:'home'}]": nil, "telecom:[{system:'fax'}]": "error",
                "name:[{family:'a'}]": "error Patient.name[0]: No (pat-1)",
                "name:[{text:'a'}]": "Not checked", "address:[{state:'A'}]": "error",
                "gender:'male'": "Not checked", "photo:[{title:'aa'}]": "exponential",
                "maritalStatus:{coding:[{system:'a:s',code:'b'}]}": nil,
                "maritalStatus:{coding:[{system:'a:s',code:'d'}]}": "error",
                "managingOrganization:{reference:'Organization/1'}": "Not checked",
                "managingOrganization:{reference:'#o'},\(Self.organization)}]": "error",
            ])
    }

    private static let organization = "contained:[{resourceType:'Organization',id:'o',name:'A'"

    @Test func slicesByValueAreOrderedClosedAndResliced() throws {
        try expect(
            sliced("identifier", "value", "system", "closed") + """
                {path:'Patient.identifier',sliceName:'a',min:1},
                {path:'Patient.identifier.system',fixedUri:'a:a'},
                {id:'Patient.identifier:b',patternIdentifier:{system:'a:b'}},
                \(sliced("identifier:a", "exists", "period"))
                {id:'Patient.identifier:a/old.period',min:1},{id:'Patient.identifier:a/old.use',min:1}
                """,
            [
                "identifier:[{system:'a:a'},{system:'a:b'}]": nil,
                "active:true": "Slice 'a' is required",
                "identifier:[{system:'a:b'},{system:'a:a'}]": "must come earlier",
                "identifier:[{system:'a:a'},{system:'a:c'}]": "identifier[1]: Must match one of",
                "identifier:[{system:'a:a',period:{end:'2020'}}]": "identifier[0].use",
            ])
    }

    @Test func slicesByNestedPatternExtensionAndType() throws {
        try expect(
            sliced("identifier", "pattern", "type")
                + sliced("identifier:a.type.coding", "value", "code")
                + sliced("name", "value", "extension(`http://x/n.1`).value.ofType(code)") + """
                    {id:'Patient.identifier:a.type.coding:m',min:1,patternCoding:{code:'m'}},
                    {id:'Patient.identifier:a.value',min:1},
                    {id:'Patient.name:a.extension:n.url',fixedUri:'http://x/n.1'},
                    {id:'Patient.name:a.extension:n.value[x]',fixedCode:'a'},{id:'Patient.name:a',max:'0'},
                    {id:'Patient.deceased[x]:deceasedBoolean',fixedBoolean:true}
                    """,
            [
                "identifier:[{type:{coding:[{code:'n'}]}}],deceasedDateTime:'2020'": nil,
                "identifier:[{type:{coding:[{code:'n'},{code:'m'}]}}]": "identifier[0].value",
                "name:[{extension:[{url:'http://x/n.1',valueCode:'a'}]}]": "is not allowed",
                "name:[{extension:[{url:'http://x/n.1',valueCode:'b'}]}]": nil,
                "deceasedBoolean:false": "exactly true",
            ])
    }

    @Test func aResliceOfAnExtensionDiscriminates() throws {
        try expect(
            sliced("name", "value", "extension(`http://x/n.1`).value") + """
                {id:'Patient.name:a',max:'0'},{id:'Patient.name:a.extension:n.url',fixedUri:'http://x/n.1'},
                {id:'Patient.name:a.extension:n/a',min:1},{id:'Patient.name:a.extension:n/a.url',fixedUri:'http://x/n.1'},
                {id:'Patient.name:a.extension:n/a.value[x]'},{id:'Patient.name:a.extension:n/a.valueCode',fixedCode:'a'}
                """,
            [
                "name:[{extension:[{url:'http://x/n.1',valueCode:'a'}]}]": "is not allowed",
                "name:[{extension:[{url:'http://x/n.1',valueCode:'b'}]}]": nil,
            ])
    }

    @Test func referencesAndSlicesByProfile() throws {
        let named = "type:[{code:'Reference',targetProfile:['http://x/named']}]"
        let link = "generalPractitioner:[{reference:'#o'}],\(Self.organization)"
        try expect(
            "{id:'Patient.generalPractitioner',\(named)}",
            [
                "\(link),alias:['B']}]": nil, "\(link)}]": "error Patient.contained[0].alias",
                "generalPractitioner:[{reference:'Practitioner/1'}]": "must be Organization",
                "generalPractitioner:[{reference:'Organization/1'}]": "Not checked",
            ])
        try expect(
            sliced("generalPractitioner", "profile", "resolve()")
                + "{id:'Patient.generalPractitioner:a',max:'0',\(named)}",
            [
                "\(link),alias:['B']}]": "is not allowed", "\(link)}]": "Matches no slice",
                "generalPractitioner:[{reference:'Practitioner/1'}]": nil,
                "generalPractitioner:[{reference:'Organization/1'}]": "Not checked: slice 'a'",
            ])
    }

    @Test func resourceVariablesFollowTheElementOfTheRule() throws {
        let rules = ["contained": "Patient", "contained.name": "Organization"].map {
            """
            {id:'Patient.\($0)',constraint:[{key:'a',human:'No',
            expression:'%resource.is(\($1)) and %rootResource.is(Patient)'}]}
            """
        }
        try expect(
            rules.joined(separator: ","),
            ["managingOrganization:{reference:'#o'},\(Self.organization)}]": nil])
    }

    @Test func rulesInExtensionsAndDurations() throws {
        let core = ProfileLibrary.corePrefix
        func text(_ inner: String) -> String {
            "text:{status:'generated',div:'<div xmlns=`http://www.w3.org/1999/xhtml`>\(inner)</div>'}"
        }
        try expect(
            """
            {id:'Patient.name.family',extension:[{url:'\(core)minLength',valueInteger:2},{valueBoolean:true,
            url:'http://hl7.org/fhir/5.0/StructureDefinition/extension-ElementDefinition.mustHaveValue'}]},
            {id:'Patient.birthDate',minValueQuantity:{value:10,code:'a'}},
            {id:'Patient.text',extension:[{url:'\(core)narrative-language-control',valueCode:'de'},
            {url:'\(core)narrative-source-control',valueCode:'error'}]}
            """,
            [
                "name:[{family:'Ab'}],birthDate:'1961'": nil, "birthDate:'1958'": "at least",
                "name:[{family:'A'}]": "2 characters",
                "name:[{_family:{extension:[{url:'http://x/n.1',valueCode:'a'}]}}]": "be present",
                text("<div lang=`de-CH` class=`generated`>a</div>"): nil,
                text("<div lang=`fr` class=`generated`>a</div>"): "section in de",
                text("<div lang=`de`>a</div>"): "source",
            ])
    }

    @Test func extensions() throws {
        let one = "{url:'http://x/e',valueCode:'a'}"
        try expect(
            "{id:'Patient'}",
            [
                "extension:[\(one)]": nil, "extension:[\(one),\(one)]": "repeated",
                "extension:[{url:'http://x/e',valueString:'a'}]": "must be code",
                "name:[{extension:[\(one)]}]": "only allowed on Patient",
                "modifierExtension:[\(one)]": "belongs in 'extension'",
                "extension:[{url:'http://x/f',valueCode:'a'}]": "Unknown extension",
            ])
        try expect(
            """
            {id:'Patient.extension:e',min:1,type:[{code:'Extension',profile:['http://x/e|1']}]},
            {id:'Patient.extension:e.extension:a',min:1}
            """,
            [
                "extension:[{url:'http://x/e',extension:[{url:'a',valueCode:'a'}]}]": nil,
                "extension:[\(one)]": "Slice 'a' is required", "active:true": "Slice 'e'",
            ])
    }

    @Test func basesAndDeclaredProfilesHaveVersions() throws {
        for (base, words) in [
            "base|1": "'active'", "base": "'gender'", "base|2": "'gender'", "base|3": "Not checked",
        ] {
            let url = "'http://x/\(base)'"
            try expect("{id:'Patient'}", header: "baseDefinition:\(url),", ["id:'a'": words])
            try expect("{id:'Patient'}", ["meta:{profile:[\(url)]}": words])
        }
        try expect(
            "{id:'Patient'}", header: "baseDefinition:'http://x/p',", ["id:'a'": "Not checked"])
    }

    @Test func cyclesEndAndLimitsAreErrors() throws {
        let element =
            "{id:'Patient.link.other',type:[{code:'Reference',targetProfile:['http://x/p']}]}"
        let profile = try json(differential("p", "Patient", elements: element))
        let library = try ProfileLibrary([], stored: [profile], terms: nil)
        func ring(_ count: Int) throws -> JSONView {
            let entries = (0..<count).map {
                "{resource:{resourceType:'Patient',id:'\($0)',meta:{profile:['http://x/p']},"
                    + "link:[{type:'refer',other:{reference:'Patient/\(($0 + 1) % count)'}}]}}"
            }.joined(separator: ",")
            return try json("{resourceType:'Bundle',type:'collection',entry:[\(entries)]}")
        }
        #expect(try library.findings(ring(40)) == [])
        #expect(try library.findings(ring(50)).errors.first?.contains("128 levels") == true)
        var validator = ProfileValidator(library, nowMs: 0)
        validator.durationMax = .zero
        #expect(validator.issues(of: try ring(1)).contains { $0.isError && $0.code == .tooCostly })
    }
}
