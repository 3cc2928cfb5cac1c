import CairnKit

/// One job of a member's insurance work. Parts keep no state, and are made where they are needed.
protocol InsurancePart: Sendable {
    var insurance: InsuranceService { get }
}

extension InsurancePart {
    var access: AccessControl { insurance.access }
    var records: Records { insurance.records }
    var store: CaseStore { insurance.store }
    var services: FeatureServices { insurance.services }
    var member: Identifier { insurance.member }
    var state: LedgerState { insurance.state }
    var people: PeopleDirectory { insurance.people }
    var ledger: InsuranceLedger { insurance.ledger }
    var parties: InsuranceParties { insurance.parties }

    /// Milliseconds since 1970.
    func clock() -> UInt64 { insurance.clock() }
}

extension InsuranceService {
    var accountBook: AccountBook { AccountBook(insurance: self) }
    var batcher: ClaimBatcher { ClaimBatcher(insurance: self) }
    var calls: InsuranceCalls { InsuranceCalls(insurance: self) }
    var citedCopies: CitedCopies { CitedCopies(insurance: self) }
    var classifier: BillClassifier { BillClassifier(insurance: self) }
    var coordinator: BenefitCoordinator { BenefitCoordinator(insurance: self) }
    var decider: ClaimDecider { ClaimDecider(insurance: self) }
    var departures: InsuranceDepartures { InsuranceDepartures(insurance: self) }
    var discloser: ClaimDiscloser { ClaimDiscloser(insurance: self) }
    var eraser: CaseEraser { CaseEraser(insurance: self) }
    var escrowPayments: EscrowPayments { EscrowPayments(insurance: self) }
    var follower: ClaimFollower { ClaimFollower(insurance: self) }
    var ledger: InsuranceLedger { InsuranceLedger(insurance: self) }
    var parties: InsuranceParties { InsuranceParties(insurance: self) }
    var payments: PaymentFinality { PaymentFinality(insurance: self) }
    var planCatalogue: PlanCatalogue { PlanCatalogue(insurance: self) }
    var policyRegister: PolicyRegister { PolicyRegister(insurance: self) }
    var questions: ClaimQuestions { ClaimQuestions(insurance: self) }
    var refiler: CaseRefiler { CaseRefiler(insurance: self) }
    var register: ClaimRegister { ClaimRegister(insurance: self) }
    var reverser: ClaimReverser { ClaimReverser(insurance: self) }
    var sender: ClaimSender { ClaimSender(insurance: self) }
    var settler: ClaimSettler { ClaimSettler(insurance: self) }
    var submitter: ClaimSubmitter { ClaimSubmitter(insurance: self) }
    var viewer: ClaimViewer { ClaimViewer(insurance: self) }
    var withholder: BillWithholder { BillWithholder(insurance: self) }
    var worker: InsuranceWorker { InsuranceWorker(insurance: self) }
}
