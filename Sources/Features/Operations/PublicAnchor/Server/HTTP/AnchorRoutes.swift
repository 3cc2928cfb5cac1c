package import HTTPKit
import LedgerCore
import NodeSupport

/// Amounts are decimal strings in the chain's currency.
enum AnchorRoutes {
    static let status = Route<NoBody, AnchorStatus>(.get, "/api/v1/anchor")
    static let invoice = Route<InvoiceRequest, InvoiceReport>(.post, "/api/v1/anchor/invoices")
    static let lock = Route<LockRequest, AnchorPayment>(.post, "/api/v1/anchor/locks")
    static let withdraw = Route<PayoutRequest, AnchorPayment>(.post, "/api/v1/anchor/withdrawals")
}

struct AnchorStatus: Codable, Sendable {
    let account: String
    let balance, contract, problem: String?
    let chain, anchoredSize: UInt64?
    let payments: [AnchorPayment]
}

struct AnchorPayment: Codable, Sendable {
    let kind: Payment.Kind
    let state: Payment.State
    let invoice: String
    let receiver: String?

    init(_ payment: Payment) {
        (kind, state) = (payment.kind, payment.state)
        (invoice, receiver) = ("\(payment.invoice)", payment.receiver?.description)
    }
}

/// For a claim, or for a patient's genome and a study.
struct InvoiceRequest: Codable, Sendable {
    var amount: String
    var claim, patient, study: String?
    /// Whether to make the Cairn transaction that releases the lock.
    var collect: Bool?
}

struct InvoiceReport: Codable, Sendable {
    let invoice: String
    /// Once it is collected.
    var state: Payment.State?
    /// With it, the transaction's nonce gives the preimage.
    var salt: Digest?
    /// In hexadecimal: the consent that the patient has to sign and submit.
    var intent: String?
}

struct LockRequest: Codable, Sendable { let invoice: String }

struct PayoutRequest: Codable, Sendable {
    let amount, receiver: String
    /// Random. A request that is repeated with it pays once.
    let id: Identifier
}

extension PublicAnchorFeature: EndpointProvider {
    /// A stolen token or session must not move money.
    private static let spending = Permissions.Rule.rolesByOwnKey([.administrator])

    package static let endpoints: [Endpoint] = [
        .json(
            AnchorRoutes.status, name: "anchorStatus", permission: Permissions.operations,
            summary: "This member's account, anchor and payments on an EVM chain.", problems: [404]
        ) { try AnchorHandler($0).status() },
        .json(
            AnchorRoutes.invoice, name: "anchorInvoice",
            permission: .roles(Permissions.authors.union([.patient, .guardian])),
            traits: [.onRecords], summary: "Make or collect an invoice for a claim or a genome.",
            problems: [404, 409, 410, 422]
        ) { try await AnchorHandler($0).invoice($1) },
        .json(
            AnchorRoutes.lock, name: "anchorLock", permission: spending,
            summary: "Lock an invoice's amount under its hash.", problems: [404, 409]
        ) { AnchorPayment(try await AnchorHandler($0).service.pay(Invoice($1.invoice))) },
        .json(
            AnchorRoutes.withdraw, name: "anchorWithdraw", permission: spending,
            summary: "Send funds out of this member's account.", problems: [404, 409]
        ) { try await AnchorHandler($0).withdraw($1) },
    ]
}
