import DevicesParser
import Testing

@Suite struct ParserTests {
    private static let nowMs: Int64 = 1_800_000_000_000

    private func readings(_ text: String) throws -> [SensorReading] {
        try SenMLPack(Array(text.utf8), nowMs: Self.nowMs).readings
    }

    @Test func baseFieldsHoldUntilTheyAreReplaced() throws {
        let all = try readings(
            """
            [{"bn":"urn:dev:ow:10e2:","bt":1.276020076001e+09,"bu":"A","bver":5,"bv":0.1,
              "n":"voltage","u":"V","v":120.1},
             {"n":"current","t":-5,"v":0.2,"unknown":[1]},
             {"bn":"/3303/0/","bt":0},
             {"n":"5700","t":-1.5,"vb":true}, {"n":"energy","u":"W","bs":10,"s":5}]
            """)
        #expect(
            all.map(\.name) == [
                "urn:dev:ow:10e2:voltage", "urn:dev:ow:10e2:current", "/3303/0/5700",
                "/3303/0/energy/sum",
            ])
        #expect(all.map(\.value) == [.number(120.2), .number(0.3), .flag(true), .number(15)])
        #expect(all.map(\.unit) == ["V", "A", "A", "W.s"])
        #expect(
            all.map(\.timeMs) == [
                1_276_020_076_001, 1_276_020_071_001, Self.nowMs - 1_500, Self.nowMs,
            ])
    }

    @Test(arguments: [
        ("{}", "array"), ("[]", "no readings"), ("[1]", "record 1"), ("[{", "cannot be read"),
        (#"[{"n":"a"}]"#, "no value"), (#"[{"v":1}]"#, "name"), (#"[{"n":"a b","v":1}]"#, "name"),
        (#"[{"n":"a","v":"1"}]"#, "number"), (#"[{"n":"a","v":1e999}]"#, "number"),
        (#"[{"n":"a","v":1,"vb":true}]"#, "more than one"), (#"[{"n":"a","v":1,"x_":1}]"#, "_"),
        (#"[{"n":"a","v":1,"bver":11}]"#, "bver"), (#"[{"n":"a","v":1,"t":1.8e12}]"#, "seconds"),
        (#"[{"n":"a","v":1,"x":[[[[1]]]]}]"#, "cannot be read"),
    ])
    func aMalformedPackIsRefusedWithItsReason(text: String, reason: String) {
        let error = #expect(throws: DeviceInputError.self) { try readings(text) }
        #expect(error?.message.contains(reason) == true, "\(String(describing: error))")
    }

    @Test func baseValuesStandAloneAndSmallNumbersSurvive() throws {
        let all = try readings(
            """
            [{"bver":26,"bv":70,"n":"a"},{"bv":1e-12,"n":"b","v":2e-12},{"n":"fallAlarm","vb":true}]
            """)
        #expect(all.map(\.value) == [.number(70), .number(3e-12), .flag(true)])
        #expect(all.map(\.isDeviceAlarm) == [false, false, true])
    }

    @Test func aPackHasALimit() throws {
        func pack(_ count: Int) -> String {
            "[" + repeatElement(#"{"n":"a","v":1}"#, count: count).joined(separator: ",") + "]"
        }
        #expect(try readings(pack(DeviceLimits.recordsMax)).count == DeviceLimits.recordsMax)
        #expect(throws: DeviceInputError.self) { try readings(pack(DeviceLimits.recordsMax + 1)) }
    }

    @Test func thresholdsAndReportedAlarmsHoldWhateverTheAction() throws {
        let rule = #"{"name":"hr","unit":"beat/min","below":40,"above":130}"#
        let policy = try FilterPolicy(Array(#"{"default":"drop","rules":[\#(rule)]}"#.utf8))
        let all = try readings(
            """
            [{"bn":"w:","n":"hr","v":39},{"n":"hr","v":130},{"n":"hr","v":130.5},
             {"n":"hr","u":"Hz","v":50},{"n":"hr","vs":"off"},{"n":"chr","v":1},
             {"n":"fall-alarm","vb":true},{"n":"fall-alarm","v":0}]
            """)
        #expect(
            all.map { policy.rule(for: $0).alarm($0) } == [
                .low, nil, .high, .unchecked, .unchecked, nil, .reported, nil,
            ])
        for text in [#"{"rules":[{"name":"hr","abvoe":1}]}"#, #"{"default":"keep"}"#, "[]"] {
            #expect(throws: DeviceInputError.self) { try FilterPolicy(Array(text.utf8)) }
        }
    }

    @Test func anOversizedMessageIsCutAndTheNextOneRead() throws {
        let big: [UInt8] = [0x32, 0x85, 0x80, 0x40, 0, 1, 0x61, 0, 7]
        let stream = big + [UInt8](repeating: 1, count: 1 << 20) + [0x30, 4, 0, 1, 0x62, 9]
        var framer = MQTTFramer()
        var packets = [MQTTPacket]()
        for start in stride(from: 0, to: stream.count, by: 60_000) {
            packets += try framer.take(Array(stream[start...].prefix(60_000)))
        }
        guard case .message("a", 7, let cut)? = packets.first else {
            Issue.record("the first message is missing")
            return
        }
        #expect((DeviceLimits.messageBytesMax + 1..<1 << 19).contains(cut.count))
        #expect(packets.dropFirst() == [.message(topic: "b", id: nil, payload: [9])])
    }
}
