import Testing

/// What each parameter type matches, by R4's search page. Each test has resources of its own.
@Suite(.sharedServer) struct SearchValueTests {
    private static let ucum = "http://unitsofmeasure.org"

    /// Stores Observations that have a code, each with further members.
    private func observe(_ code: String, _ members: KeyValuePairs<String, String>) async throws {
        try await SharedServer.server.store(
            members.map { id, rest in
                #"{"resourceType":"Observation","id":"\#(id)","status":"final","#
                    + #""code":{"coding":[{"code":"\#(code)"}]},\#(rest)}"#
            })
    }

    @Test func aDateWithoutATimeMeansTheDayAsWritten() async throws {
        try await observe(
            "day",
            [
                "west": #""effectiveDateTime":"2023-12-31T19:30:00-08:00""#,
                "east": #""effectiveDateTime":"2024-01-01T08:15:00+11:00""#,
            ])
        try await SharedServer.server.expectResults([
            "Observation?code=day&date=2023-12-31": "west",
            "Observation?code=day&date=2024-01-01": "east",
            "Observation?code=day&date=2023": "west",
            "Observation?code=day&date=ge2024-01": "east",
            "Observation?code=day&date=2024-01-01T03:30:00Z": "west",
            "Observation?code=day&date=2024-01-01T04:30+01:00": "west",
            "Observation?code=day&date=lt2024-01-01T00:00:00Z": "east",
            "Observation?code=day&_sort=date": "east west",
        ])
    }

    @Test func everyDateLikeTypeIsARange() async throws {
        try await observe(
            "when",
            [
                "instant": #""effectiveInstant":"2013-01-14T10:00:00.250Z""#,
                "month": #""effectiveDateTime":"2013-01""#,
                "since": #""effectivePeriod":{"start":"2013-01-21"}"#,
                "until": #""effectivePeriod":{"end":"2013-01-21"}"#,
                "events": #""effectiveTiming":{"event":["2013-01-10","2013-01-20"]}"#,
                "bounds": #""effectiveTiming":{"repeat":{"boundsPeriod":"#
                    + #"{"start":"2013-03-01","end":"2013-03-31"}}}"#,
            ])
        try await SharedServer.server.expectResults([
            "Observation?code=when&date=2013-01-14": "instant",
            "Observation?code=when&date=2013-01": "events instant month",
            "Observation?code=when&date=2013-03": "bounds",
            "Observation?code=when&date=2013-01-14T10:00:00Z": "instant",
            "Observation?code=when&date=2013-01-14T10:00:00.251Z": "",
            "Observation?code=when&date=ne2013-01": "bounds since until",
            "Observation?code=when&date=lt2013-01-10": "month until",
            "Observation?code=when&date=gt2013-01-21": "bounds month since",
            "Observation?code=when&date=sa2013-01-21": "bounds",
            "Observation?code=when&date=eb2013-01-21": "events instant",
            "Observation?code=when&date=ap2013-01-15": "bounds events instant month since until",
            "Observation?code=when&_filter=date po 2013-01-15": "events month until",
            "Observation?code=when&date=ge2013-02-01&date=le2013-02-28": "since",
        ])
    }

    @Test func namesAreFoundByEachWord() async throws {
        let server = try SharedServer.server
        try await server.store(
            paragraphs: """
                {"resourceType":"Patient","id":"olmedo","name":[{"family":"Olmedo Brisanta",
                "given":["Inés"],"prefix":["Dra."]}],"address":[{"line":["12 Mill Lane"]}]}

                {"resourceType":"Patient","id":"ovell","name":[{"family":"O'Vell-Darrow"}]}

                {"resourceType":"Patient","id":"smith","name":[{"family":"Smith","given":["Eve"]}]}

                {"resourceType":"Patient","id":"smyth","name":[{"family":"Smyth",
                "given":["Severine"]}],"telecom":[{"system":"email","value":"s@example.org"}]}

                {"resourceType":"Patient","id":"wang","name":[{"text":"王 小明"}]}
                """)
        try await server.expectResults([
            "Patient?name=Brisanta": "olmedo", "Patient?family=olmedo bris": "olmedo",
            "Patient?name=risanta": "", "Patient?name=dra": "olmedo", "Patient?name=小明": "wang",
            "Patient?name=Darrow": "ovell", "Patient?name=O’Vell": "ovell",
            "Patient?family=o'vell-d": "ovell", "Patient?family=Smith": "smith",
            "Patient?given=INES": "olmedo", "Patient?given:exact=Ines": "",
            "Patient?given:exact=Inés": "olmedo",
            "Patient?family:exact=Brisanta": "", "Patient?given=eve": "smith",
            "Patient?given:contains=eve": "smith smyth", "Patient?given:exact=eve": "",
            "Patient?given:contains=%": "", "Patient?given=_": "",
            "Patient?phonetic=Smithe": "smith smyth", "Patient?phonetic=-": "",
            "Patient?name:text=risant": "olmedo", "Patient?address=12 mill": "olmedo",
            "Patient?email=s@example.org": "smyth", "Patient?phone=s@example.org": "",
            "Patient?_id=olmedo,ovell,smith&_sort=family": "ovell olmedo smith",
            "Patient?_id=olmedo,ovell,smith&_sort=-family": "smith olmedo ovell",
        ])
    }

    @Test func numbersMatchByTheirPrecision() async throws {
        let server = try SharedServer.server
        let starts = ["a": 94, "b": 99, "c": 100, "d": 104, "e": 111, "f": -5]
        try await server.store(
            starts.map { id, start in
                #"{"resourceType":"MolecularSequence","id":"\#(id)","coordinateSystem":0,"#
                    + #""variant":[{"start":\#(start)}]}"#
            })
        try await server.expectResults([
            "MolecularSequence?variant-start=100": "c",
            "MolecularSequence?variant-start=1.0e2": "b c d",
            "MolecularSequence?variant-start=100.4": "",
            "MolecularSequence?variant-start=ne100": "a b d e f",
            "MolecularSequence?variant-start=gt100": "d e",
            "MolecularSequence?variant-start=ge100": "c d e",
            "MolecularSequence?variant-start=lt0": "f", "MolecularSequence?variant-start=-5": "f",
            "MolecularSequence?variant-start=ap-5": "f",
            "MolecularSequence?variant-start=ap100": "a b c d",
            "MolecularSequence?_sort=-variant-start": "e d c b a f",
        ])
    }

    @Test func quantitiesAreComparedInCanonicalUnits() async throws {
        func value(_ number: String, _ code: String, _ more: String = "") -> String {
            #""valueQuantity":{"value":\#(number),"system":"\#(Self.ucum)","#
                + #""code":"\#(code)"\#(more)}"#
        }
        try await observe(
            "much",
            [
                "grams": value("900", "g"), "kilos": value("2", "kg", #","unit":"kilo""#),
                "pounds": value("3", "[lb_av]"), "sugar": value("90", "mg/dL"),
                "fever": value("38.5", "Cel"), "trace": value("5", "ng", #","comparator":"<""#),
            ])
        let search = "Observation?code=much&value-quantity"
        try await SharedServer.server.expectResults([
            "\(search)=0.9|\(Self.ucum)|kg": "grams", "\(search)=0.90|\(Self.ucum)|g/L": "sugar",
            "\(search)=gt1|\(Self.ucum)|kg": "kilos pounds", "\(search)=2000||g": "",
            "\(search)=2||kilo": "kilos", "\(search)=2||kg": "kilos", "\(search)=2": "kilos",
            "\(search)=2|urn:other|kg": "", "\(search)=gt38|\(Self.ucum)|Cel": "fever",
            "\(search)=101.3|\(Self.ucum)|[degF]": "fever",
            "\(search)=lt1|\(Self.ucum)|ng": "trace", "\(search)=5|\(Self.ucum)|ng": "",
            "\(search)=ge5||ng": "",
            "Observation?_id=grams,kilos,pounds&_sort=value-quantity": "grams pounds kilos",
        ])
    }

    @Test func aCompositeMatchesWithinOneElement() async throws {
        func pressure(_ systolic: Int, _ diastolic: Int) -> String {
            let parts = [("8480-6", systolic), ("8462-4", diastolic)].map { code, value in
                #"{"code":{"coding":[{"code":"\#(code)"}]},"valueQuantity":{"value":\#(value)}}"#
            }
            return #""component":[\#(parts.joined(separator: ","))]"#
        }
        try await observe("85354-9", ["high": pressure(150, 95), "low": pressure(95, 60)])
        try await SharedServer.server.expectResults([
            "Observation?component-code=8480-6&component-value-quantity=95": "high low",
            "Observation?component-code-value-quantity=8480-6$95": "low",
            "Observation?combo-code-value-quantity=8480-6$gt140,8462-4$lt70": "high low",
            "Observation?code-value-quantity=85354-9$95": "",
            "Observation?code=8480-6": "", "Observation?combo-code=8480-6": "high low",
        ])
    }

    @Test func tokensHaveTheirModifiers() async throws {
        let server = try SharedServer.server
        try await server.store(
            paragraphs: """
                {"resourceType":"CodeSystem","id":"tools","url":"urn:tools","status":"active",
                "content":"complete","hierarchyMeaning":"is-a","concept":[{"code":"saw"},
                {"code":"pump","concept":[{"code":"insulin","concept":[{"code":"patch"}]}]}]}

                {"resourceType":"ValueSet","id":"sharp","url":"http://example.org/ValueSet/sharp",
                "status":"active","compose":{"include":[{"system":"urn:tools",
                "concept":[{"code":"saw"},{"code":"patch"}]}]}}

                {"resourceType":"Device","id":"pump","status":"active","type":{"text":"Volume pump",
                "coding":[{"system":"urn:tools","code":"pump"}]},"identifier":[{"value":"7",
                "type":{"text":"Serial number","coding":[{"system":"urn:kinds","code":"SNO"}]}}]}

                {"resourceType":"Device","id":"patch","type":{"coding":[{"system":"urn:tools",
                "code":"patch","display":"Patch pump"}]},"identifier":[{"value":"7",
                "type":{"coding":[{"system":"urn:kinds","code":"LOT"}]}},{"value":"8",
                "type":{"coding":[{"system":"urn:kinds","code":"SNO"}]}}]}

                {"resourceType":"Device","id":"saw","status":"inactive",
                "type":{"coding":[{"system":"urn:tools","code":"saw"}]},
                "meta":{"security":[{"system":"urn:labels","code":"test"}],"source":"urn:import"}}

                {"resourceType":"Device","id":"bare","owner":{"identifier":
                {"system":"urn:firms","value":"9"}}}
                """)
        try await server.expectResults([
            "Device?status:not=active": "bare patch saw",
            "Device?status:missing=true": "bare patch",
            "Device?status=http://hl7.org/fhir/device-status|active": "pump",
            "Device?status=urn:other|active": "", "Device?type=urn:tools|": "patch pump saw",
            "Device?type=|pump": "", "Device?type:text=PUMP": "patch pump",
            "Device?identifier:text=serial": "pump", "Device?identifier=7": "patch pump",
            "Device?identifier:of-type=urn:kinds|SNO|7": "pump",
            "Device?type:below=urn:tools|pump": "patch pump",
            "Device?type:below=urn:tools|insulin": "patch",
            "Device?type:above=urn:tools|insulin": "pump",
            "Device?type:in=http://example.org/ValueSet/sharp": "patch saw",
            "Device?type:in=ValueSet/sharp": "patch saw",
            "Device?type:not-in=http://example.org/ValueSet/sharp&type:missing=false": "pump",
            "Device?organization:identifier=urn:firms|9": "bare", "Device?organization=9": "",
            "Device?_security=urn:labels|test": "saw", "Device?_source=urn:import": "saw",
            "Device?_id:not=bare,saw": "patch pump",
        ])
    }

    @Test func urisAndCanonicalsMatchExactlyOrByPath() async throws {
        let server = try SharedServer.server
        try await server.store(
            paragraphs: """
                {"resourceType":"Questionnaire","id":"root","status":"active",
                "url":"http://acme.org/fhir"}

                {"resourceType":"Questionnaire","id":"form","status":"active","version":"2",
                "url":"http://acme.org/fhir/Questionnaire/123"}

                {"resourceType":"Questionnaire","id":"old","status":"retired","version":"1",
                "url":"http://acme.org/fhir/Questionnaire/123"}

                {"resourceType":"QuestionnaireResponse","id":"any","status":"completed",
                "questionnaire":"http://acme.org/fhir/Questionnaire/123"}

                {"resourceType":"QuestionnaireResponse","id":"second","status":"completed",
                "questionnaire":"http://acme.org/fhir/Questionnaire/123|2",
                "meta":{"profile":["http://acme.org/profile|1.0"]}}
                """)
        let url = "http://acme.org/fhir/Questionnaire/123"
        try await server.expectResults([
            "Questionnaire?url=\(url)": "form old", "Questionnaire?url=\(url.lowercased())": "",
            "Questionnaire?url=http://acme.org/": "",
            "Questionnaire?url:below=http://acme.org/fhir/": "form old",
            "Questionnaire?url:below=http://acme.org/fhir": "form old root",
            "Questionnaire?url:above=\(url)/_history/5": "form old root",
            "QuestionnaireResponse?questionnaire=\(url)": "any second",
            "QuestionnaireResponse?questionnaire=\(url)|2": "second",
            "QuestionnaireResponse?questionnaire=\(url)|3": "",
            "QuestionnaireResponse?_profile=http://acme.org/profile|1.0": "second",
            "QuestionnaireResponse?_profile=http://acme.org/profile": "second",
            "QuestionnaireResponse?_id=second&_include=QuestionnaireResponse:questionnaire":
                "second +form",
            "QuestionnaireResponse?questionnaire.status=active": "any second",
            "QuestionnaireResponse?questionnaire.status=retired": "any",
            "Questionnaire?_id=old&_revinclude=QuestionnaireResponse:questionnaire": "old +any",
        ])
    }

    @Test func locationsAreFoundByHierarchyDistanceAndList() async throws {
        let server = try SharedServer.server
        try await server.store(
            paragraphs: """
                {"resourceType":"Location","id":"site",
                "position":{"latitude":52.52,"longitude":13.4}}

                {"resourceType":"Location","id":"ward","partOf":{"reference":"Location/site"},
                "position":{"latitude":52.53,"longitude":13.4}}

                {"resourceType":"Location","id":"bed","partOf":{"reference":"Location/ward"}}

                {"resourceType":"Location","id":"fiji","partOf":{"reference":"Location/fiji"},
                "position":{"latitude":-16.8,"longitude":179.99}}

                {"resourceType":"List","id":"round","status":"current","mode":"working",
                "entry":[{"item":{"reference":"Location/bed"}},{"item":{"reference":"Device/ward"}},
                {"item":{"reference":"Location/fiji"}}]}
                """)
        try await server.expectResults([
            "Location?partof=site": "ward",
            "Location?partof=http://127.0.0.1:\(server.port)/fhir/Location/site": "ward",
            "Location?partof=http://elsewhere.example/fhir/Location/site": "",
            "Location?partof:below=Location/site": "bed ward",
            "Location?partof:above=Location/ward": "bed ward",
            "Location?partof:below=Location/fiji": "fiji",
            "Location?_id=bed&_include=Location:partof": "bed +ward",
            "Location?_id=bed&_include:iterate=Location:partof": "bed +site +ward",
            "Location?_id=site&_revinclude:iterate=Location:partof": "site +bed +ward",
            "Location?_id=fiji&_include:iterate=Location:partof": "fiji",
            "Location?_id=ward&_include=*&_revinclude=*": "ward +bed +site",
            "Location?near=52.52|13.4|1|km": "site", "Location?near=52.52|13.4|1.2|km": "site ward",
            "Location?near=52.52|13.4|1|[mi_i]": "site ward",
            "Location?near=-16.8|-179.99|5|km": "fiji", "Location?near=52.512|13.387|1|km": "",
            "Location?_list=round": "bed fiji", "Location?_list=absent": "",
        ])
    }

    @Test func textIsFoundByItsWords() async throws {
        let server = try SharedServer.server
        func note(_ id: String, _ narrative: String, _ text: String) -> String {
            #"{"resourceType":"Basic","id":"\#(id)","code":{"text":"\#(text)"},"text":"#
                + #"{"status":"generated","div":"<div xmlns=\"http://www.w3.org/1999/xhtml\">"#
                + #"\#(narrative)</div>"}}"#
        }
        try await server.store([
            note("bone", "<p>Bone</p><p>metastases</p>", "Röntgen"),
            note("liver", "<span title='bone'>Liver</span> metastases &amp; cysts", "ultrasound"),
            note("well", "Liver is well", "no metastases"),
        ])
        try await server.expectResults([
            "Basic?_text=(bone OR liver) AND metastases": "bone liver",
            "Basic?_text=metast liver": "liver", "Basic?_text=liver NOT cysts": "well",
            "Basic?_text=bone": "bone", "Basic?_text=span": "", "Basic?_text=amp": "",
            "Basic?_text=ultrasound": "", "Basic?_content=ultrasound": "liver",
            "Basic?_content=rontgen": "bone", "Basic?_content=metastases": "bone liver well",
            "Basic?_content=bone,ultrasound": "bone liver", "Basic?_content=xhtml": "",
        ])
    }
}
