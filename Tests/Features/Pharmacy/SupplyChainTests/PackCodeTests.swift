import Contracts
import FHIR
import Foundation
import LedgerCore
import SupplyChainContract
import SwiftProtobuf
import TestSupport
import Testing

/// Scans against a ledger.
@Suite struct PackCodeTests {
    private static let gtin = PackLedger.gtin

    private static let scans: [(String, String)] = [
        ("01#21aZ9/x\u{1d}10L7b\u{1d}17280229", "genuine"),
        ("]d201#1728020010L7b\u{1d}21aZ9/x\r\n", "genuine"),
        ("\u{1d}01#21aZ9/x<GS>1728022910L7b{gs}71012345", "genuine"),
        ("01#21aZ9/x\\x1d10L7b^]17280229", "genuine"),
        ("(01)# (17)280229 (10)L7b (21)aZ9/x", "genuine"),
        ("https://id.gs1.org/01/#/10/L7b/21/aZ9%2Fx?17=280200", "genuine"),
        ("https://maker.example/01/x/gtin/9521234543213/ser/aZ9%2fx", "genuine"),
        ("urn:epc:id:sgtin:9521234.054321.aZ9%2Fx", "genuine"),
        ("01#21101710\u{1d}10L7b\u{1d}17280229", "genuine"),
        ("(01)#(21)other(10)L7b(17)280229", "unknown-serial"),
        ("01#1728022910L7b\u{1d}21A10B", "unknown-serial"),
        ("01#1728063021FAKE1001", "unknown-serial"),
        ("(01)09521234543220(21)aZ9/x", "unknown-serial"),
        ("(01)#(21)aZ9/x(10)L8(17)280229", "lot-or-expiry-mismatch"),
        ("(01)#(21)aZ9/x(10)L7b(17)280228", "lot-or-expiry-mismatch"),
        ("(01)#(21)TODAY(17)270115", "genuine"),
        ("(01)#(21)OLD(17)270114", "expired"),
        ("01#21aZ9/x10L7b17280229", "missing-separator"),
        ("01#1728022910L7b21aZ9/x", "missing-separator"),
        ("01#21101710 10L7b 17280229", "missing-separator"),
        ("01#21NEVERMADE123451728022910L7b", "missing-separator"),
        ("]D201#21Az9/X\u{1d}10l7B\u{1d}17280229", "caps-lock"),
        ("01#21101710\u{1d}10l7B", "caps-lock"),
        ("(01)#(21)AZ9/X(10)L7B", "caps-lock"),
        ("HTTPS://ID.GS1.ORG/01/#/21/today", "caps-lock"),
        ("01#21Az9/X10l7B17280229", "missing-separator caps-lock"),
        ("(01)#(21)aY9/x", "keyboard-layout"),
        ("(01)09521234543214(21)aZ9/x", "check digit"),
        ("(01)#(21)aZ9/x(17)270229", "expiry"),
        ("(01)#(10)L7b", "no serial number"),
        ("(01)#(21)é", "only letters"),
        ("", "not a GS1 code"), ("hello", "not a GS1 code"),
        (String(repeating: "10", count: 300), "at most 512"),
    ].map { ($0.0.replacing("#", with: gtin), $0.1) }

    private func ledger() throws -> PackLedger {
        var ledger = try PackLedger()
        try ledger.commission(["aZ9/x", "101710"], lot: "L7b", expiry: "2028-02")
        try ledger.commission(["TODAY"], lot: "T", expiry: "2027-01-15")
        try ledger.commission(["OLD"], lot: "O", expiry: "2027-01-14")
        return ledger
    }

    @Test func scansGetTheirVerdictsFaultsAndErrors() throws {
        let ledger = try ledger()
        for (scan, expected) in Self.scans {
            do {
                let check = try PackCheck(scan: scan, ledger.state, nowMs: ledger.nowMs)
                let faults = check.faults.map(\.rawValue).joined(separator: " ")
                #expect((faults.isEmpty ? check.verdict.rawValue : faults) == expected, "\(scan)")
                #expect(faults.isEmpty || check.verdict == .scannerFault && check.pack == nil)
            } catch let error as PackCodeError {
                #expect(error.description.contains(expected), "\(scan)")
            }
        }
    }

    @Test func damagedScansAreAnsweredAndPrintAsTheyRead() throws {
        let ledger = try ledger()
        var random = SeededGenerator()
        for (scan, _) in Self.scans where !scan.isEmpty {
            for _ in 0..<Soak.times(20, long: 2_000) {
                let text = String(
                    decoding: random.mutated(Array(scan.utf8), changesMax: 3), as: UTF8.self)
                guard let check = try? PackCheck(scan: text, ledger.state, nowMs: 0) else {
                    continue
                }
                #expect(try PackCode("\(check.code)") == check.code, "\(text)")
            }
        }
    }

    @Test func expiryDatesAgreeWithTheCalendar() {
        for day in stride(from: UInt32(10_957), to: 47_482, by: 13) {
            let date = FHIRTime.date(Int64(day) * 86_400_000)
            #expect(ExpiryDate(date)?.day == day && "\(ExpiryDate(day: day))" == date)
        }
    }
}
