import FeatureKit
import Foundation
import Identity
import LedgerCore
import NodeSupport
import Synchronization
import TestSupport
import Testing
import struct LedgerCore.Digest
@testable import Inbox
@testable import NodeTestSupport
@testable import Notifications

extension SubscriptionTests {
    /// The way to the person's server, which can be cut.
    final class Line: Sendable {
        private let state = Mutex(
            (isUp: true, messages: [String](), signatures: [ParsedRequestSignature]()))

        var isUp: Bool {
            get { state.withLock { $0.isUp } }
            set { state.withLock { $0.isUp = newValue } }
        }
        var events: [Int] { NoticeReceiver.events(in: state.withLock { $0.messages }) }
        /// How often it was greeted.
        var greetings: Int {
            state.withLock { state in
                state.messages.count { $0.contains(#""valueCode":"handshake""#) }
            }
        }
        /// The most events that came in one message.
        var mostTogether: Int {
            let messages = state.withLock { $0.messages }
            return messages.map { NoticeReceiver.events(in: [$0]).count }.max() ?? 0
        }
        /// Of everything that came.
        var signatures: [ParsedRequestSignature] { state.withLock { $0.signatures } }
        /// Whether there was a sign of life.
        var isAlive: Bool {
            state.withLock { $0.messages.contains { $0.contains(#""valueCode":"heartbeat""#) } }
        }

        var transport: OutsideTransport {
            var transport = OutsideTransport { _, _, _, _, _ in throw CocoaError(.fileReadUnknown) }
            transport.notices = NoticeTransport { [self] call in
                #expect(call.url == "https://ada.example/told" && call.seconds == 5)
                func parts(_ headers: [(name: String, value: String)]) -> SignedRequestParts {
                    SignedRequestParts(
                        method: "POST", authority: "ada.example", path: "/told", query: nil,
                        headers: headers)
                }
                let type = (name: "content-type", value: NoticeCall.mediaType)
                let fields = try call.sign(parts([type]))
                let signature = try RequestVerifier.parse(parts([type] + fields))
                #expect(signature.contentDigest == Digest.sha256(call.body))
                return state.withLock { state in
                    state.signatures.append(signature)
                    guard state.isUp else { return 503 }
                    state.messages.append(String(decoding: call.body, as: UTF8.self))
                    return 200
                }
            }
            return transport
        }
    }
}
