import FHIR
import Testing

@testable import Profiles

/// In a table, a line is a valid case. Each `> old | new | words` below it makes it invalid.
@Suite struct ContentRuleTests {
    private static let shared = [
        """
        {resourceType:'CodeSystem',url:'a:s',content:'complete',property:[{code:'p',type:'Coding'},
        {code:'n',type:'integer'}],
        concept:[{code:'a',display:'Apple'},{code:'b'}]}
        """,
        "{resourceType:'CodeSystem',url:'a:part',content:'fragment',concept:[{code:'a'}]}",
        "{resourceType:'CodeSystem',url:'a:more',content:'supplement',supplements:'a:s'}",
        "{resourceType:'ValueSet',url:'a:v',compose:{include:[{system:'a:s',concept:[{code:'a'}]}]}}",
        "{resourceType:'Measure',url:'a:m',scoring:{coding:[{code:'proportion'}]},group:[{population:[{code:{text:'all'}}]}]}",
        "{resourceType:'Measure',url:'a:n',scoring:{coding:[{code:'cohort'}]},group:[{stratifier:[{component:[{code:{text:'age'}}]}]}]}",
        differential("o", "Device", "baseDefinition:'http://x/other',", elements: ""),
        "{resourceType:'Library',url:'a:l',content:[{contentType:'text/cql',data:'ZGVmaW5lIEE6'}]}",
        "{resourceType:'ImplementationGuide',global:[{type:'Device',profile:'http://x/d'}]}",
        differential("d", "Device", elements: "{id:'Device.lotNumber',min:1,fixedString:'a'}"),
        differential(
            "in", "Parameters", elements: "{id:'Parameters.parameter:a.name',fixedString:'a'}"),
        differential(
            "e", "Extension", "context:[{type:'fhirpath',expression:'name.where(use=`old`)'}],",
            elements: "{id:'Extension.extension:a.url',fixedUri:'a'}"),
    ]

    /// - Parameter resources: of a case, the one to check and then further definitions.
    private func run(_ table: String, _ resources: (String) -> [String] = { [$0] }) throws {
        var valid = ""
        for line in table.replacing("\n  ", with: "").split(separator: "\n") {
            let edit = line.hasPrefix("> ") ? line.dropFirst(2).split(separator: " | ") : []
            if edit.isEmpty { valid = String(line) }
            let text = edit.isEmpty ? valid : valid.replacing(edit[0], with: edit[1])
            let all = try
                (resources(text.replacing("~", with: ProfileLibrary.corePrefix)) + Self.shared).map(
                    json)
            let library = try ProfileLibrary([FHIRPackage(id: "x", resources: Array(all[1...]))])
            let errors = try library.findings(all[0]).errors
            #expect(
                edit.isEmpty ? errors.isEmpty : errors.contains { $0.contains(edit[2]) },
                "\(line): \(errors)")
        }
    }

    private func response(_ items: Substring, _ answers: Substring) -> [String] {
        [
            "{resourceType:'QuestionnaireResponse',questionnaire:'a:q',\(answers)}",
            "{resourceType:'Questionnaire',url:'a:q',item:[\(items)]}",
        ]
    }

    @Test func answersFitTheirQuestion() throws {
        try run(
            """
            'string',maxLength:3,extension:[{url:'~regex',valueString:'[a-z]+'}] = String:'ab'
            > 'ab' | 'abcd' | 3 characters
            > 'ab' | 'a1' | must match
            > String:'ab' | Integer:1 | its type is string
            > 'ab' | 'a'},{valueString:'b' | At most 1 answer
            > 'string' | 'display' | cannot have an answer
            'decimal',extension:[{url:'~minValue',valueInteger:1},
              {url:'~maxDecimalPlaces',valueInteger:1}] = Decimal:1.5
            > 1.5 | 0.9 | at least 1
            > 1.5 | 1.55 | decimal places
            'dateTime',extension:[{url:'~maxValue',valueDate:'2020'}] = DateTime:'2020-12-31T23:00:00-05:00'
            > 2020-12 | 2021-01 | at most
            'quantity',extension:[{url:'\(QuestionRules.sdc)maxQuantity',
              valueQuantity:{value:1,code:'kg'}},
              {url:'~questionnaire-unitOption',valueCoding:{code:'g'}}] = Quantity:{value:900,
              system:'http://unitsofmeasure.org',code:'g'}
            > 900 | 1001 | at most
            > 'kg' | 'm' | at most
            > {code:'g' | {code:'mg' | unit options
            'open-choice',repeats:true,answerOption:[{valueCoding:{code:'a'}},{valueCoding:{code:'n'},
              extension:[{url:'~questionnaire-optionExclusive',valueBoolean:true}]}] = String:'x'},
              {valueCoding:{display:'A',code:'a'}
            > ,code:'a' | ,code:'z' | options
            > ,code:'a' | ,code:'n' | excludes
            > open-choice | choice | options
            'choice',answerValueSet:'a:v' = Coding:{system:'a:s',code:'a'}
            > 'a' | 'b' | value set a:v
            'attachment',extension:[{url:'~mimeType',valueCode:'a/b'},
              {url:'~maxSize',valueDecimal:3}] = Attachment:{contentType:'a/b',data:'AAAA'}
            > AAAA | AAAAAAAA | 3 bytes
            > Type:'a/b | Type:'a/c | content type
            'reference',extension:[{url:'~questionnaire-referenceResource',valueCode:'Group'}
              ] = Reference:{reference:'http://x/Group/1'}
            > Group/ | Device/ | must be Group
            > Group/ | Gruop/ | not a resource
            'integer',extension:[{url:'~questionnaire-constraint',extension:[{url:'key',valueId:'odd'},
              {url:'severity',valueCode:'error'},{url:'expression',valueString:'answer.value mod 2=1'}]}
              ] = Integer:3
            > 3 | 4 | (odd)
            'integer',extension:[{url:'~variable',valueExpression:{name:'n',language:'text/fhirpath',
              expression:'answer.value'}},{url:'\(QuestionRules.sdc)enableWhenExpression',
              valueExpression:{language:'text/fhirpath',expression:'%n < 4'}}] = Integer:3
            > 3 | 4 | enableWhen is not met
            """
        ) {
            let parts = $0.split(separator: " = ")
            return response(
                "{linkId:'q',type:\(parts[0])}",
                "status:'completed',item:[{linkId:'q',answer:[{value\(parts[1])}]}]")
        }
    }

    @Test func eachRepetitionHasItsOwnConditions() throws {
        let items: Substring = """
            {linkId:'g',type:'group',required:true,repeats:true,item:[{linkId:'a',type:'integer'},
            {linkId:'b',type:'integer',required:true,
            enableWhen:[{question:'a',operator:'>=',answerInteger:5}]}]}
            """
        try run(
            """
            status:'completed',item:[{linkId:'g',item:[{linkId:'a',answer:[{valueInteger:1}]}]},
              {linkId:'g',item:[{linkId:'a',answer:[{valueInteger:5}]},
              {linkId:'b',answer:[{valueInteger:0}]}]}]
            > 1 | 10 | requires 1 answer [item b]
            > 5 | 4 | enableWhen is not met
            > 'b' | 'c' | no item "c"
            > item:[{linkId:'a' | item:[{linkId:'b'},{linkId:'a' | order
            status:'in-progress'
            > in-progress | completed | [item g]
            status:'in-progress',item:[{linkId:'g',item:[{linkId:'a',answer:[{valueInteger:1},{valueInteger:2}]}]}]
            > in-progress | completed | At most 1
            """
        ) { response(items, $0[...]) }
    }

    @Test func aListedItemNeedsItsLeastNumberOfAnswers() throws {
        let url = ProfileLibrary.corePrefix + "questionnaire-minOccurs"
        let item: Substring =
            "{linkId:'a',type:'url',extension:[{url:'\(url)',valueInteger:2}]}"
        try run("status:'completed'\n> ed' | ed',item:[{linkId:'a'}] | requires 2") {
            response(item, $0[...])
        }
    }

    @Test func records() throws {
        try run(
            """
            {resourceType:'Basic',code:{coding:[{system:'a:s',code:'a',display:'apple'},
              {system:'a:part',code:'z'}]}}
            > Basic', | Basic',identifier:[{system:'urn:ietf:rfc:3986',value:'1'}], | absolute URI
            > apple | pear | display
            > a:part | a:s | not in code system
            > a:part | http://snomed.info/sct | not in code system
            > a:part | http://hl7.org/fhir/address-use | not in code system
            > a:part | a:v | a value set
            > a:part | a:more | supplement
            {resourceType:'Observation',status:'final',code:{coding:[{system:'http://loinc.org',code:'1-8'}]}}
            > 1-8 | 8867-4 | [heartrate]
            > status:'final' | _status:{extension:[{url:'a:b',valueCode:'c'}]} | cannot replace
            {resourceType:'Patient',_gender:{extension:[{valueCode:'x',
              url:'http://hl7.org/fhir/5.0/StructureDefinition/extension-Patient.gender'}]}}
            > 5.0 | uv | cannot replace
            {resourceType:'Device',lotNumber:'a'}
            > lotNumber | serialNumber | [d]
            {resourceType:'Patient',name:[{use:'old',extension:[{url:'http://x/e',
              extension:[{url:'a',valueCode:'c'}]}]}],contained:[{resourceType:'Practitioner',id:'p'}],
              generalPractitioner:[{reference:'#p'}],photo:[{contentType:'a/b',data:'YWJj',
              hash:'qZk+NkcGgWq6PiVxeFDCbJzQ2J0='}],
              text:{status:'generated',div:'<div xmlns=`http://www.w3.org/1999/xhtml`><p>a<br/></p></div>'}}
            > old | usual | only allowed on
            > url:'a' | url:'b' | parts of this extension
            > 'Practitioner' | 'Location' | not Location
            > YWJj | YWJk | SHA-1
            > 1999 | 2000 | namespace
            > <br/> | <ul/> | paragraph
            > <br/> | <img src=`#q`/> | image
            {resourceType:'Bundle',type:'collection',link:[{relation:'self',url:'a:a'},
              {relation:'next',url:'a:a'}],entry:[{resource:{resourceType:'Patient'}},
              {resource:{resourceType:'Patient'}}]}
            > next | self | same relation
            > collection | document | No references connect
            {resourceType:'MeasureReport',status:'complete',type:'summary',measure:'a:m',
              period:{end:'2020'},group:[{population:[{code:{text:'all'}}]}]}
            > [{population | [{measureScore:{value:2},population | between 0 and 1
            > all | some | no population
            > a:m | ~Basic | must name a Measure
            {resourceType:'MeasureReport',status:'complete',type:'summary',measure:'a:n',period:{end:'2020'},
              group:[{stratifier:[{stratum:[{component:[{code:{text:'age'},value:{text:'9'}}]}]}]}]}
            > age | sex | no component
            > {stratifier | {measureScore:{value:1},stratifier | has no score
            """)
    }

    @Test func links() throws {
        try run(
            """
            {resourceType:'Basic',implicitRules:'#c',meta:{source:'#request',profile:['a:p']},
              author:{type:'Patient'},
              subject:{reference:'X/_history/1'},extension:[{url:'http://example.org/e',valueCode:'c'}],
              code:{id:'c',coding:[{system:'http://loinc.org',code:'29463-7'},
              {system:'http://snomed.info/sct',code:'900000000000207008'}]},text:{status:'generated',
              div:'<div xmlns=`http://www.w3.org/1999/xhtml`><a href=`#n`>a</a><a name=`n`/></div>'}}
            > #c | #d | #fragment
            > #n | #m | #fragment
            > #n | urn:a:b | not a URN
            > #c | urn:uuid:A0000000-0000-4000-8000-000000000000 | lower case
            > a:p | StructureDefinition/p | absolute URI
            > a:p | #c | no contained resource
            > Patient | patient | kind of
            > _history/ | a/ | A reference is
            > example.org | clinic.test | Unknown extension
            > 29463 | 29436 | not in code system
            > 207008 | 270008 | not in code system
            {resourceType:'Bundle',type:'message',entry:[{fullUrl:'a:h',resource:{
              resourceType:'MessageHeader',eventUri:'a:e',source:{endpoint:'a:e'},focus:[{reference:'a:h'}],
              sender:{reference:'Practitioner/a0000000-0000-4000-8000-000000000000'}}},
              {fullUrl:'urn:uuid:a0000000-0000-4000-8000-000000000000',resource:{resourceType:'Practitioner'}}]}
            > ce:'a:h | ce:'a:i | focus
            > Practitioner/ | Organization/ | not Organization
            {resourceType:'Bundle',type:'document',identifier:{system:'a:i',value:'1'},
              timestamp:'2020-01-01T00:00:00Z',entry:[{fullUrl:'http://x/Composition/c',resource:{
              resourceType:'Composition',id:'c',status:'final',type:{text:'T'},date:'2020',title:'T',
              author:[{reference:'Patient/p/_history/1'},{reference:'Patient/p/_history/2'}]}},
              {fullUrl:'http://x/Patient/p',resource:{resourceType:'Patient',id:'p',meta:{versionId:'1'}}},
              {fullUrl:'http://x/Patient/p',resource:{resourceType:'Patient',id:'p',meta:{versionId:'2'}}}]}
            > y/1 | y/3 | lacks this version
            > p/_history/1 | p | several versions
            {resourceType:'Bundle',type:'collection',entry:[{resource:{active:true,resourceType:'Patient'}}],
              signature:{type:[{code:'a'}],when:'2020-01-01T00:00:00Z',who:{display:'A'},data:'
              ZTMwLmV5SmxiblJ5ZVNJNlczc2ljbVZ6YjNWeVkyVWlPbnNpY21WemIzVnlZMlZV
              ZVhCbElqb2lVR0YwYVdWdWRDSXNJbUZqZEdsMlpTSTZkSEoxWlgxOVhYMC5BQQ=='}}
            > true | false | were signed
            """)
    }

    @Test func profilesReachContainedValueSetsPartsAndOtherFiles() throws {
        let profile = differential(
            "p", "Patient",
            """
            contained:[{resourceType:'ValueSet',id:'v',
            compose:{include:[{system:'a:g',concept:[{code:'male'}]}]}}],
            """,
            elements: """
                {id:'Patient.gender',binding:{strength:'required',valueSet:'#v'}},
                {id:'Patient.link.other',type:[{code:'Reference',targetProfile:['http://x/p']}]},
                {id:'Patient.contact',type:[{code:'BackboneElement',profile:['http://x/q'],_profile:[
                {extension:[{url:'\(ProfileLibrary.corePrefix)elementdefinition-profile-element',
                valueString:'Patient.contact:a'}]}]}]}
                """)
        let parts = differential(
            "q", "Patient",
            elements: "{id:'Patient.contact:a'},{id:'Patient.contact:a.gender',min:1}")
        let library = try ProfileLibrary([
            FHIRPackage(id: "x", resources: [profile, parts].map(json))
        ])
        func patient(_ members: String, to other: String) throws -> JSONView {
            try json(
                "{resourceType:'Patient',\(members),link:[{type:'refer',other:{reference:'Patient/\(other)'}}]}"
            )
        }
        var validator = ProfileValidator(library, nowMs: 0)
        validator.durationMax = .seconds(3_600)
        validator.demanded = [[try library.profile(named: "p")]]
        let first = try patient("gender:'male'", to: "b")
        for (members, fault) in [
            "gender:'male'": nil, "gender:'other'": "value set #v",
            "contact:[{name:{text:'A'}}]": "contact[0].gender",
        ] {
            validator.targets = ["Patient/a": first, "Patient/b": try patient(members, to: "a")]
            let errors = validator.issues(of: first).filter(\.isError).map(\.diagnostics).joined()
            #expect(fault.map { errors.contains($0) } ?? errors.isEmpty, "\(members): \(errors)")
        }
    }

    @Test func definitions() throws {
        try run(
            """
            'CodeSystem',url:'a:c',content:'complete',count:1,property:[{code:'p',type:'code'}],
              concept:[{code:'z',property:[{valueCode:'a',code:'p'}]}]
            > a:c | c | absolute
            > count:1 | count:2 | count
            > valueCode | valueString | type code
            > 'p'} | 'q'} | not declared
            > 'complete' | 'supplement',supplements:'a:s' | not in code system
            'ValueSet',compose:{include:[{system:'a:s',concept:[{code:'b'}]},
              {system:'a:s',filter:[{property:'p',op:'=',value:'a:s#a'}]}]}
            > 'b' | 'z' | not in code system
            > #a | #z | not in code system
            > a:s#a | a | SYSTEM#CODE
            > = | exists | boolean
            'ValueSet',compose:{include:[{system:'a:s',filter:[{property:'n',op:'=',value:'lt2'}]}]}
            > lt2 | two | integer
            'ConceptMap',sourceUri:'a:v',group:[{source:'a:s',element:[{code:'a'}]}]
            > 'a' | 'b' | value set
            'Questionnaire',item:[{linkId:'a',type:'url'},{linkId:'b',type:'url',
              enableWhen:[{question:'a',operator:'exists',answerBoolean:true}]}]
            > question:'a' | question:'b' | outside
            > true} | true},{question:'a',operator:'=',answerString:'a'} | que-12
            'SearchParameter',url:'a:p',description:'P',code:'p',base:['Patient'],type:'string',
              expression:'Patient.name',derivedFrom:'http://hl7.org/fhir/SearchParameter/Patient-name'
            > string | token | must be string
            > string | composite | two components
            > .name | .nmae | FHIRPath
            'OperationDefinition',kind:'operation',code:'o',system:true,type:true,instance:true,
              inputProfile:'http://x/in',parameter:[{name:'a',use:'in',min:0,max:'*',type:'code'}]
            > min:0 | min:1 | cardinality
            'Measure',library:['a:l'],group:[{population:[{criteria:{language:'text/cql',expression:'A'}}]}]
            > 'A' | 'B' | No library
            'StructureDefinition',url:'a:p',kind:'resource',abstract:false,type:'Device',
              derivation:'constraint',baseDefinition:'http://x/d',differential:{element:[
              {id:'Device.lotNumber',path:'Device.lotNumber',min:1,max:'1',fixedString:'a'},
              {id:'Device.owner',path:'Device.owner',type:[{code:'Reference',targetProfile:['~Organization']}]},
              {id:'Device.note',path:'Device.note',slicing:{rules:'open',discriminator:[{type:'value',path:'text'}]}}]}
            > slicing: | binding:{strength:'example'},slicing: | coded element
            > kind: | extension:[{url:'~inherit-obligations',valueCanonical:'http://x/o'}],kind: | same base
            > min:1 | min:0 | at least the base's
            > max:'1' | max:'*' | at most the base's
            > 'a' | 'b' | base fixes
            > String:'a' | Boolean:true | must be string
            > owner | onwer | no element onwer
            > ~Organization | ~Group | must be Organization
            > targetProfile | profile | not Reference
            > 'text' | 'txet' | FHIRPath
            > http://x/d | ~Group | that of the base
            """
        ) { ["{status:'active',name:'X',resourceType:\($0)}"] }
    }

    @Test func aRequiredProfileDoesNotBringTheseRulesToWrites() throws {
        var validator = ProfileValidator(try ProfileLibrary([]), nowMs: 0)
        let basic = try json(
            "{resourceType:'Basic',code:{coding:[{system:'http://loinc.org',code:'x'}]}}")
        #expect(validator.issues(of: basic).contains { $0.isError })
        validator.scope = .profiles
        #expect(!validator.issues(of: basic).contains { $0.isError })
    }
}
