/// Every conversion of a feature's stored data, in the order in which a node runs them.
///
/// The code of each is in its feature's `Upgrade` folder, and may be interrupted and repeated.
/// Those folders also hold the readers of signed content, which cannot be rewritten, and the two
/// conversions that wait for other members: `CaseRefiler` and `CaseReporter.migrate`. The search
/// index is converted before any of this, by `IndexConversion` and reindexing.
package enum DataMigration: Comparable, Sendable {
    // From 0.5.0, whose features kept files of their own.
    case exportFiles
    case noticeProgress
    case breakGlassMail
    case studyUses
    case reviewNotes
    case correctionRequests
    case accessRequests
    case trialInvitations
    case peerSupport
    case caseReports

    // From 0.7.0.
    case accessRequestKeys
}
