import FHIR
import Testing

@Suite struct ViewTests {
    private func json(_ members: String) throws -> JSONView {
        try JSONDocument(parsing: Array("{\(members)}".utf8)).root
    }

    @Test(arguments: [
        #""issued":"2024","effectiveInstant":"2020-01-02""#,
        #""issued":"2024","effectivePeriod":{"start":"2020-01-02","end":"2021"}"#,
        #""issued":"2024","effectivePeriod":{"end":"2020-01-02"}"#,
        #""issued":"2024","effectiveTiming":{"event":["2021","2020-01-02"]}"#,
        #""issued":"2020-01-02","effectivePeriod":{"id":"unknown"}"#,
        #""recordedDate":"2024","onsetDateTime":"2020-01-02""#,
        #""recordedDate":"2020-01-02","onsetString":"as a child""#,
        #""authoredOn":"2019","occurrenceDateTime":"2020-01-02""#,
        #""authoredOn":"2020-01-02""#,
        #""whenPrepared":"2019","whenHandedOver":"2020-01-02""#,
        #""created":"2024","billablePeriod":{"start":"2020-01-02"}"#,
        #""created":"2019","start":"2020-01-02""#,
        #""issued":"2024","createdDateTime":"2020-01-02""#,
        #""receivedTime":"2024","collection":{"collectedDateTime":"2020-01-02"}"#,
        #""receivedTime":"2020-01-02","collection":{"method":{"text":"swab"}}"#,
    ])
    func theClinicalDateIsWhenTheCareTookPlace(members: String) throws {
        let date = try json(members).clinicalDate
        #expect(date?.text == "2020-01-02")
        #expect(date?.timeMs == 1_577_923_200_000)
    }

    @Test func birthAndUploadAreNoClinicalDates() throws {
        #expect(try json(#""birthDate":"1980","meta":{"lastUpdated":"2024"}"#).clinicalDate == nil)
    }

    @Test func anOpenPeriodHasNoEnd() throws {
        let open = try #require(try json(#""period":{"start":"2020"}"#).clinicalDate)
        #expect(open.isPeriod && open.start == "2020" && open.end == nil)
        let point = try #require(try json(#""date":"2020""#).clinicalDate)
        #expect(!point.isPeriod && point.end == "2020")
    }

    @Test(arguments: [
        (#""name":[{"use":"old","family":"X"},{"given":["Ada"],"family":"Obi"}]"#, "Ada Obi"),
        (#""name":"City Clinic","type":[{"text":"Provider"}]"#, "City Clinic"),
        (#""category":[{"text":"Vitals"}],"code":{"text":"Weight"}"#, "Weight"),
        (#""code":{"coding":[{"code":"1"},{"code":"2","display":"Asthma"}]}"#, "Asthma"),
        (#""class":{"code":"AMB"}"#, "AMB"),
        (#""resourceType":"DocumentReference","type":{"text":"Note"},"description":"MRI""#, "MRI"),
        (
            ##""medicationReference":{"reference":"#m"},"##
                + #""contained":[{"id":"m","code":{"text":"Aspirin"}}]"#, "Aspirin"
        ),
    ])
    func aResourceIsNamedByItsMostSpecificElement(members: String, name: String) throws {
        #expect(try json(members).displayName == name)
    }

    @Test(arguments: [
        (#""resourceType":"Patient","id":"1""#, true),
        (#""resourceType":"Observation","subject":{"reference":"Patient/1"}"#, true),
        (#""resourceType":"Coverage","beneficiary":{"reference":"Patient/1"}"#, true),
        (#""resourceType":"Observation","subject":{"reference":"Group/1"}"#, false),
    ])
    func thePatientIsFoundInAnyType(members: String, hasPatient: Bool) throws {
        #expect(try json(members).patient == (hasPatient ? "Patient/1" : nil))
    }

    @Test func referencesGiveIDsOnlyOfTheExpectedType() throws {
        let order = try json(
            #""basedOn":[{"reference":"Task/7/_history/2"},3,"#
                + #"{"identifier":{"system":"s","value":"v"}}]"#)
        #expect(order.reference("basedOn")?.id(ofType: "Task") == "7")
        #expect(order.reference("basedOn")?.id(ofType: "Patient") == nil)
        let identifiers = order.references("basedOn").map(\.identifier)
        #expect(identifiers.map { $0?.value(in: "s") } == [nil, "v"])
        #expect(identifiers.map { $0?.value(in: "other") } == [nil, nil])
    }

    @Test func codesAreReadAcrossConcepts() throws {
        let record = try json(
            #""type":[{"coding":[{"system":"a","code":"1"}]},{"coding":[{"code":"2"}]}]"#)
        #expect(record.codes("type") == ["1", "2"])
        #expect(record.codes("type", in: "a") == ["1"])
        #expect(record["type"]?.hasCode(["2"]) == true)
        #expect(record["type"]?.hasCode(["3"]) == false)
    }

    @Test func aQuantityKeepsItsDigitsAndComparator() throws {
        let result = try json(#""valueQuantity":{"value":0.50,"comparator":"<","code":"mg/L"}"#)
        #expect(result.quantity("valueQuantity")?.displayText == "<0.50 mg/L")
        #expect(result.choice("value")?.type == "Quantity")
        #expect(result.choice("val") == nil)
    }

    @Test func aPeriodIncludesAllOfItsLastDay() throws {
        let period = try #require(try json(#""period":{"end":"1970-01-01"}"#).period("period"))
        #expect(period.contains(-1) && period.contains(86_399_999))
        #expect(!period.contains(86_400_000))
    }
}
