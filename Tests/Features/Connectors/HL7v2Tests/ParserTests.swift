import HL7v2Parser
import Testing

@Suite struct HL7ParserTests {
    private let admission = Messages.text("ADT^A01", Messages.patient)

    @Test(arguments: ["\r", "\n", "\r\n"])
    func lineEndsGiveTheSameMessage(_ end: String) throws {
        let message = try Messages.parse("\u{FEFF}" + admission.replacing("\r", with: end))
        #expect(message["PID"]?[5][2].text == "Ada")
        #expect(message.content == (try Messages.parse(admission).content))
    }

    @Test func customDelimitersAndEscapes() throws {
        let message = try Messages.parse(
            "MSH#*+!@#A####2026##ORU*R01#1\rNTE#1##a!F!b!S!c!T!d!R!e!E!f!.br!!H!g!XC3A9!|^ C:!tmp+x*y@z"
        )
        let values = try #require(message["NTE"]).repetitions(3)
        #expect(message.event == "R01")
        #expect(values[0].text == "a#b*c@d+e!f\ngé|^ C:!tmp")
        #expect(values[1][2][2].text == "z")
    }

    @Test func aLineFeedInATextStaysThere() throws {
        let message = try Messages.parse(Messages.text("ORU^R01", "NTE|1||one\ntwo|X"))
        #expect(message["NTE"]?[3].text == "one\ntwo" && message["NTE"]?[4].text == "X")
    }

    @Test func latin1NeedsNoDeclaration() throws {
        func name(_ charset: String) throws -> String? {
            let header = Messages.text("ADT^A01", acknowledge: "|||\(charset)")
            return try HL7Message(parsing: Array(header.utf8) + "PID|||||M".utf8 + [0xFC, 0xA4])[
                "PID"]?[5].text
        }
        #expect(try name("") == "Mü¤")
        #expect(try name("CP1252") == "Mü¤")
        #expect(try name("8859/15") == "Mü€")
        #expect(throws: HL7Error.self) { try name("UNICODE UTF-8") }
        #expect(throws: HL7Error.self) { try name("BIG-5") }
    }

    @Test func malformedAndOversizedMessagesNameTheCause() {
        let cases = [
            ("PID|1", "does not start with an MSH"), ("MSH|^^\\&|", "distinct separators"),
            ("MSH|^~\\&|A", "MSH-9"), (admission + "Dear colleague", "segment 3"),
            (admission + admission, "second MSH"),
            (admission + String(repeating: "NTE|1\r", count: 10_000), "10000 segments"),
            (admission + "NTE" + String(repeating: "|", count: 257), "256 fields"),
            (admission + "NTE|" + String(repeating: "~", count: 1_000), "NTE-1"),
            (admission + "NTE|" + String(repeating: "a", count: 65_537), "64 KiB"),
            (admission + String(repeating: " ", count: 8 << 20), "8 MiB"),
        ]
        for (text, cause) in cases {
            let error = #expect(throws: HL7Error.self) { try Messages.parse(text) }
            #expect(error?.description.contains(cause) == true, "\(cause)")
        }
    }

    @Test func aBatchFileIsCutIntoItsMessages() throws {
        let second = Messages.text("ADT^A03", id: "2", Messages.patient)
        let file = Array("FHS|^~\\&\rBHS|^~\\&\r\(admission)\(second)BTS|2\rFTS|1\r".utf8)
        #expect(HL7File.recognises(file) && !HL7File.recognises(Array("MSH,name,born\n".utf8)))
        #expect(HL7File.messages(in: file) == [admission, second].map { Array($0.utf8) })
    }

    @Test func aMessageIsCutByPatientOnlyWhereNothingElseIsShared() throws {
        let head = Array(Messages.text("ORU^R01").utf8)
        let one = "PID|1||1||M".utf8 + [0xFC, 0x0D]
        let two = Array("PID|2||2\rZXY|a\r".utf8)
        #expect(try HL7Message(parsing: head + one + two).byPatient() == [head + one, head + two])
        #expect(try HL7Message(parsing: head + one + one).byPatient() == nil)
        #expect(try HL7Message(parsing: head + "OBX|1\r".utf8 + one + two).byPatient() == nil)
    }

    @Test func framesSurviveEverySplit() {
        let stream = [0, 0] + MLLPFramer.framed([65, 66]) + [0, 0x0A] + MLLPFramer.framed([67])
        for cut in stream.indices {
            var framer = MLLPFramer()
            let frames = framer.take(Array(stream[..<cut])) + framer.take(Array(stream[cut...]))
            #expect(frames.map(\.bytes) == [[65, 66], [67]])
        }
        var small = MLLPFramer(bytesMax: 1)
        #expect(small.take(stream).map(\.isTooLarge) == [true, false])
    }

    @Test func anAcknowledgementGoesBackToTheSender() throws {
        let sent = try Messages.parse(Messages.text("ADT^A01", id: "M7"))
        let answers = Acknowledgement(.held, ["a|b"])
            .messages(answering: sent.header, controlID: "X", nowMs: 0)
        #expect(
            answers.map { String(decoding: $0, as: UTF8.self) } == [
                "MSH|^~\\&|CAIRN|HOSP|LIS|LAB|19700101000000+0000||ACK^A01^ACK|X0|P|2.5.1\r"
                    + "MSA|AE|M7|a\\F\\b\rERR|||207^Application internal error^HL70357|E||||a\\F\\b\r"
            ])
    }

    /// The codes for a message that is accepted, held, rejected, and one that failed.
    @Test(arguments: [
        ("|", "AA,AE,AR,AR"), ("NE|NE", ",,,"), ("AL|NE", "CA,CA,CR,CE"), ("NE|AL", "AA,AE,AR,AR"),
        ("AL|AL", "CA AA,CA AE,CR,CE"), ("ER|SU", "AA,,CR,CE"), ("SU|ER", "CA,CA AE,AR,AR"),
    ])
    func acknowledgementModesAreHonoured(_ mode: String, _ expected: String) throws {
        let header = try Messages.parse(Messages.text("ADT^A01", acknowledge: mode)).header
        let codes = try [Acknowledgement.Outcome.accepted, .held, .rejected, .failed].map {
            try Acknowledgement($0).messages(answering: header, controlID: "X", nowMs: 0)
                .map { try HL7Message(parsing: $0)["MSA"]?[1].text ?? "?" }.joined(separator: " ")
        }
        #expect(codes.joined(separator: ",") == expected)
    }
}
