import FHIR
import Testing

@testable import EPCIS
@testable import NodeTestSupport

@Suite(.features) struct EventQueryTests {
    private static let item = "urn:epc:id:sgtin:0614141.107346"

    private static let events = [
        event(
            "made", day: 1,
            """
            "action":"ADD","epcList":["\(item).1","\(item).2"],"bizStep":"commissioning",
            "ilmd":{"cbvmda:lotNumber":"007","ex:box":{"ex:depth":[4,12]}},"ex:grade":3,
            "persistentDisposition":{"set":["conformant"]}
            """),
        event(
            "packed", day: 3, type: "AggregationEvent",
            """
            "action":"ADD","parentID":"urn:epc:id:sscc:0614141.1234567890",
            "childEPCs":["https://id.gs1.org/01/10614141073464/21/1"],
            "childQuantityList":[{"epcClass":"urn:epc:class:lgtin:4012345.012345.L1",
              "quantity":2.50}],
            "bizStep":"urn:epcglobal:cbv:bizstep:packing",
            "readPoint":{"id":"urn:epc:id:sgln:0614141.12345.0"}
            """),
        event(
            "sold", day: 2, type: "TransactionEvent",
            """
            \(observing(2)),"disposition":"https://ref.gs1.org/cbv/Disp-in_transit",
            "bizTransactionList":[{"type":"po","bizTransaction":"urn:test:order"}],
            "sourceList":[{"type":"owning_party","source":"urn:epc:id:pgln:0614141.12345"}],
            "sensorElementList":[{"sensorMetadata":{"deviceID":"urn:epc:id:giai:4000001.111"},
              "sensorReport":[{"type":"Temperature","value":8.10,"uom":"CEL",
                "time":"2026-03-02T00:00:00Z"}]}]
            """),
        event(
            "wrong", day: 4, type: "TransformationEvent",
            """
            "inputEPCList":["\(item).2"],"transformationID":"urn:test:mix",
            "outputQuantityList":[{"epcClass":"urn:epc:idpat:sgtin:4012345.012345.*",
              "quantity":9,"uom":"KGM"}],
            "errorDeclaration":{"declarationTime":"2026-03-05T00:00:00Z","reason":"did_not_occur",
              "correctiveEventIDs":["urn:test:right"]}
            """),
    ]

    private static let matches: [(query: String, names: String)] = [
        ("", "made packed sold wrong"),
        ("eventType=ObjectEvent|TransactionEvent", "made sold"),
        ("EQ_action=ADD&EQ_action=DELETE", "made packed"),
        ("GE_eventTime=2026-03-02T13:00:00+01:00&LT_eventTime=2026-03-04T12:00:00Z", "packed sold"),
        ("GE_eventTime=2026-03-04T12:00:00Z", "wrong"),
        ("LE_eventTime=2026-03-01T12:00:00Z", "made"),
        ("LT_recordTime=2001-01-01T00:00:00Z", ""),
        ("GE_recordTime=2001-01-01T00:00:00Z&EQ_eventID=urn:test:sold", "sold"),
        ("EQ_bizStep=packing", "packed"),
        ("EQ_bizStep=https://ref.gs1.org/cbv/BizStep-commissioning", "made"),
        ("EQ_disposition=urn:epcglobal:cbv:disp:in_transit", "sold"),
        ("EQ_persistentDisposition_set=urn:epcglobal:cbv:disp:conformant", "made"),
        ("EQ_persistentDisposition_unset=conformant", ""),
        ("EQ_setPersistentDisposition=conformant", "made"),
        ("EQ_readPoint=https://id.gs1.org/414/0614141123452", "packed"),
        ("EQ_bizTransaction_po=urn:test:order", "sold"),
        ("EQ_bizTransaction_inv=urn:test:order", ""),
        ("EQ_source_owning_party=https://id.gs1.org/417/0614141123452", "sold"),
        ("EQ_transformationID=urn:test:mix", "wrong"),
        ("MATCH_epc=\(item).1", "made packed"),
        ("MATCH_epc=\(item).2", "made sold"),
        ("MATCH_anyEPC=\(item).2", "made sold wrong"),
        ("MATCH_inputEPC=urn:epc:idpat:sgtin:0614141.*.*", "wrong"),
        ("MATCH_epc=urn:epc:idpat:sgtin:0614141.107346.*", "made packed sold"),
        ("MATCH_epc=urn:epc:idpat:sgtin:0614141.207346.*", ""),
        ("MATCH_parentID=urn:epc:idpat:sscc:0614141.*", "packed"),
        ("MATCH_epcClass=https://id.gs1.org/01/04012345123456/10/L1", "packed"),
        ("MATCH_anyEPCClass=urn:epc:idpat:sgtin:4012345.*.*", "wrong"),
        ("EQ_quantity=2.5", "packed"), ("GT_quantity_KGM=2", "wrong"),
        ("EXISTS_errorDeclaration", "wrong"), ("EXISTS_errorDeclaration=false", "made packed sold"),
        ("EQ_errorReason=did_not_occur&EQ_correctiveEventID=urn:test:right", "wrong"),
        ("LT_errorDeclarationTime=2026-03-05T00:00:00Z", ""),
        ("EQ_type=gs1:Temperature&GT_value_CEL=8&EQ_deviceID=urn:epc:id:giai:4000001.111", "sold"),
        ("GT_value=8.1", ""), ("GT_value_FAH=8", ""), ("GE_time=2026-03-02T00:00:00Z", "sold"),
        ("EQ_ILMD_cbvmda:lotNumber=007", "made"), ("EQ_ILMD_cbvmda:lotNumber=7", ""),
        ("GT_INNER_ILMD_ex:depth=10", "made"), ("EXISTS_ILMD_ex:depth", ""),
        ("LE_https://example.com/ns/%23grade=3", "made"),
        ("orderBy=eventTime&perPage=1", "wrong packed sold made"),
        ("orderBy=eventTime&orderDirection=ASC&eventCountLimit=3&perPage=2", "made sold packed"),
        ("maxEventCount=4&perPage=3", "made packed sold wrong"),
    ]

    private static let refused = [
        "EQ_bizstep=shipping", "EQ_colour=red", "colour=red", "EQ_action=add", "EQ_bizStep=",
        "GE_eventTime=yesterday", "GT_value=warm", "perPage=0", "orderBy=action", "nextPageToken=x",
        "MATCH_epc=urn:epc:idpat:sgtin:*.107346.1", "WD_readPoint=urn:test:site",
        "eventCountLimit=1&maxEventCount=1", "EQ_source_seller=urn:test:a",
    ]

    @Test func filtersSelectEvents() async throws {
        try await TestNetwork.with(["Maker"]) { net in
            let person = net[0].administrator
            #expect(try await person.capture(document(Self.events)).status == 202)
            for (query, names) in Self.matches {
                let found = try await person.eventNames(
                    "events?" + query.replacing("|", with: "%7C"))
                #expect(found.joined(separator: " ") == names, "\(query)")
            }
            let link = URIText.escaped("https://id.gs1.org/01/10614141073464/21/2")
            #expect(try await person.eventNames("epcs/\(link)/events?EQ_action=ADD") == ["made"])
            #expect(try await person.eventNames("bizSteps/packing/events") == ["packed"])
            #expect(try await person.get("/epcis/events/urn:test:none").status == 404)
            for query in Self.refused {
                let reply = try await person.get("/epcis/events?" + query)
                #expect(reply.status == 400 && reply.shows("QueryParameterException"), "\(query)")
            }
            let tooMany = try await person.get("/epcis/events?maxEventCount=3")
            #expect(tooMany.status == 413 && tooMany.shows("QueryTooLargeException"))
        }
    }

    /// Batches overlap in time, and most events share their time with others.
    @Test func pagesFollowTheOrderAcrossBatches() async throws {
        try await TestNetwork.with(["Maker"]) { net in
            let person = net[0].administrator
            let days = (0..<900).map { $0 < 300 ? 5 : $0 < 600 ? 1 + $0 * 7 % 9 : 8 + $0 % 3 }
            let events = days.enumerated().map { event("\($0)", day: $1, observing($0)) }
            for part in [events[..<600], events[600...]] {
                try await person.capture(document(Array(part)))
            }
            let all = days.indices.map(String.init)
            #expect(try await person.eventNames("events?perPage=256") == all)
            for (direction, expected) in [("ASC", days.sorted()), ("DESC", days.sorted(by: >))] {
                let names = try await person.eventNames(
                    "events?orderBy=eventTime&orderDirection=\(direction)&perPage=110")
                #expect(names.sorted() == all.sorted())
                #expect(names.compactMap { Int($0) }.map { days[$0] } == expected)
            }
        }
    }
}
