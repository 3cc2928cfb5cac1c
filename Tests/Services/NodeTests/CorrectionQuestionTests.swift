@testable import Corrections
import LedgerCore
@testable import NodeTestSupport
import Testing

/// When members ask each other for corrections.
@Suite(.features) struct CorrectionQuestionTests {
    @Test func pollingBacksOffAndResetsOnAWrite() {
        var schedule = QuestionSchedule()
        var nowMs = UInt64(1_800_000_000_000)
        func seconds(_ count: Int) -> [UInt64] {
            (0..<count).map { _ in
                schedule.noteAnswer(at: nowMs)
                return (schedule.dueMs - exchange(&nowMs, with: schedule.dueMs)) / 1_000
            }
        }
        #expect(seconds(7) == [2, 4, 8, 16, 32, 538, 600])
        #expect(schedule.sinceMs(at: nowMs) == nil)
        #expect(seconds(1) == [600])
        schedule.noteWrite()
        #expect(schedule.dueMs <= nowMs && seconds(2) == [2, 4])
        #expect(schedule.sinceMs(at: nowMs) == nowMs - 4_000 - QuestionSchedule.overlapMs)
    }

    @Test func pagesBringEachCorrectionOnce() {
        // Many share a moment, as those of one import do.
        let all = (0..<CorrectionQuestion.entriesMax + 7).map {
            CorrectionLog.Entry(
                record: "\($0)", version: 2, correction: .amend, patient: "",
                atMs: UInt64(1 + $0 % 3))
        }
        var received = [String]()
        var next: CorrectionQuestion? = CorrectionQuestion(sinceMs: 1)
        while let question = next {
            let answer = question.page(of: all) { $0 }
            #expect(answer.count <= CorrectionQuestion.entriesMax)
            received += answer.map(\.record)
            next = question.next(after: answer)
            // An earlier release gives the same page again.
            #expect(next?.next(after: answer) == nil)
        }
        #expect(received.count == all.count)
        #expect(Set(received).count == all.count)
    }

    @Test func aReaderAtAnotherMemberIsTold() async throws {
        try await TestNetwork.with(["Hospital", "Clinic"]) { network in
            let doctor = network[0].administrator
            let clinic = network[1]
            let result = #","code":{"text":"Potassium"},"subject":{"reference":"Patient/41"}"#
            try await clinic.put("Patient", "41")
            let record = try await clinic.put("Observation", "k", result + #","status":"final""#)
            try await clinic.share(patient: "41", with: network[0])
            try await doctor.wait("/fhir/Observation/\(record)", for: "Potassium")
            try await clinic.put("Observation", "k", result + #","status":"corrected""#)
            try await doctor.wait("/api/v1/inbox", for: #""corrected""#)
        }
    }
}
