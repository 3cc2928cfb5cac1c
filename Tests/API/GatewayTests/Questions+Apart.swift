extension Question {
    /// What no question is about.
    static let apart = listedApart.union(FeatureRoutes.all.flatMap(\.apart) + clinicDay)

    private static let listedApart: Set<String> = [
        // A node, its keys, its people, and how they sign in.
        "livez", "readyz", "metrics", "discovery", "memberDocument", "capabilities", "openAPI",
        "asset", "samplePeople", "logInAsSamplePerson", "signAsSamplePerson", "smartStyle",
        "launchApplication",
        "home", "people", "person", "oneself", "ownKeys", "issueToken", "makeLink", "openSession",
        "closeSession", "logInChallenge", "logInByPasskey", "leaveToSignIn", "returnFromSignIn",
        "smartConfiguration", "fhirSmartConfiguration", "openIDConfiguration", "signingKeys",
        "authorize", "applicationToken", "introspect", "revoke", "applications", "endApplication",
        "authorizeForm", "storage", "scrub", "reindexStatus", "networkStatus", "networkUsage",
        // What the ledger shows every member: docs/design/ledger-metadata.md.
        "genesis", "head", "contracts", "proposals", "proposal", "submit", "transaction", "blocks",
        "block",
        "blockTransactions", "transactionProof", "stateProof", "logCheckpoint", "logTile",
        "logEntries",
        "logConsistency", "logInclusion", "logTimestamps", "stampedCheckpoint", "timestamp",
        "addCheckpoint", "snapshot", "audit", "network", "events", "invite", "joinRequests",
        "ordering", "checkEtcd", "removal", "departures", "erasures",
        "surveyOrdererOutage", "replaceOrderer",
        "erasure", "erasureCertificate", "erasureAbsence", "emergencies",
        // People, their keys, and votes.
        "peopleList", "personPage", "enrolPerson", "enrolPersonSubmit", "namePerson",
        "namePersonSubmit", "grantRole", "changePerson", "introduceOneself", "requestKey",
        "invitationPage", "answerInvitation", "voteList", "vote", "propose", "proposeSubmit",
        "memberList", "inviteMember", "inviteMemberSubmit", "admitMember", "admitMemberSubmit",
        "declineMember", "ownKind", "ownKindSubmit",
        // Reviews of accesses, which no nurse reaches.
        "emergencyList", "emergencyReview", "emergencyReviewSubmit", "keepReviewNote",
        "insiderPage",
        "erasuresPage", "erasurePage", "erasurePageSubmit", "erasureOutcome",
        // They take a request or a correction: CorrectionTests and ErasurePageTests ask as others.
        "corrections", "requestCorrectionSubmit", "answerCorrection", "answerCorrectionSubmit",
        "requestErasureSubmit",
        // For officers, from whom nothing is hidden; in emergencies; once others have agreed.
        "accessReport", "labels", "relabel", "duties", "prepareDuty", "breakGlass",
        "leaveToConfirm", "chooseEmergencyPatient",
        "openRelease",
        // Refused to a nurse; escalations reach superiors on purpose, without the patient.
        "orderTest", "orderTestSubmit", "orders", "worklist", "enterResult", "enterResultSubmit",
        "cancelOrder", "cancelOrderSubmit", "escalations", "cdsServices",
        // Supply chain events: about no patient, and refused to a nurse.
        "captureEvents", "captureJobs", "captureJob", "captureEvent", "epcisEvents", "epcisEvent",
        "epcEvents", "eventTypeEvents", "bizStepEvents", "dispositionEvents", "readPointEvents",
        "bizLocationEvents", "epcisCaptureOptions", "epcisEventsOptions",
        // Terminology, and what the caller sent: about no patient.
        "validate", "expand", "expandByPost", "expandInstance", "expandInstanceByPost",
        "validateValueSetCode", "validateValueSetCodeByPost", "validateValueSetCodeInstance",
        "validateValueSetCodeInstanceByPost", "lookup", "lookupByPost", "lookupInstance",
        "lookupInstanceByPost", "validateCodeSystemCode", "validateCodeSystemCodeByPost",
        "validateCodeSystemCodeInstance", "validateCodeSystemCodeInstanceByPost", "subsumes",
        "subsumesByPost", "subsumesInstance", "subsumesInstanceByPost", "translate",
        "translateByPost", "translateInstance", "translateInstanceByPost",
        // They take several requests: BulkExportTests compares their results.
        "systemExport", "systemExportByPost", "patientExport", "patientExportByPost",
        "groupExport", "groupExportByPost", "exportStatus", "cancelExport", "exportFile",
        // They take a hidden duplicate, which LinkTests has.
        "patientLinkQueue", "identityQueuePage",
        // They take an insurer: ClaimFlowTests asks as others.
        "submitClaim", "checkEligibility", "listClaims", "readClaim", "decideClaim", "payClaim",
        "confirmClaimPayment", "cancelClaim", "appealClaim", "disputeClaim", "proveClaim",
        "listInsurers", "listInsurancePlans", "saveInsurancePlan", "listPolicies", "requestPolicy",
        "readPolicy", "issuePolicy", "endPolicy", "reopenClaim", "refundClaim",
        // They take another member: PortalTests.
        "relayConsent", "accessRequest", "declineAccessRequest",
        // For doctors, or about visits and plans, of which the family has none: see CareTests.
        "problemForm", "problemFormSubmit", "referralForm", "referralFormSubmit", "opinionForm",
        "opinionFormSubmit", "careRequests", "careRequest", "careRequestSubmit", "closeCareRequest",
        "careSchedule", "endEncounter", "endEncounterSubmit", "endAppointment",
        "endAppointmentSubmit", "endCondition", "endConditionSubmit", "endAllergyIntolerance",
        "endAllergyIntoleranceSubmit", "endCarePlan", "endCarePlanSubmit",
        // Refused to a nurse: InsurancePageTests asks as another patient.
        "claimsPage", "claimPage", "decideClaimForm", "decideClaimFormSubmit", "payClaimForm",
        "payClaimFormSubmit", "confirmClaimForm", "confirmClaimFormSubmit", "cancelClaimForm",
        "cancelClaimFormSubmit", "correctClaimForm", "correctClaimFormSubmit", "secondaryClaimForm",
        "secondaryClaimFormSubmit", "appealClaimForm", "appealClaimFormSubmit", "disputeClaimForm",
        "disputeClaimFormSubmit", "insurancePage", "plansPage", "insurancePlanForm",
        "insurancePlanFormSubmit", "findClaimsForm", "findClaimsFormSubmit", "paymentRunForm",
        "paymentRunFormSubmit", "claimQuestionForm", "claimQuestionFormSubmit", "claimAnswerForm",
        "claimAnswerFormSubmit", "reopenClaimForm", "reopenClaimFormSubmit", "refundClaimForm",
        "refundClaimFormSubmit",
        "policiesPage", "policyPage", "issuePolicyButton", "signPolicyButton", "endPolicyForm",
        "endPolicyFormSubmit", "billingPage", "requestPolicyForm", "requestPolicyFormSubmit",
        "eligibilityForm", "eligibilityFormSubmit", "authorisationForm", "authorisationFormSubmit",
        "billVisitForm", "billVisitFormSubmit", "billDispenseForm", "billDispenseFormSubmit",
        // Refused to a nurse: StudyFlowTests asks as another patient.
        "ownResearchPage", "researchChoiceButton",
        // Studies, which every member sees, and counts for researchers alone: see CohortsTests.
        "listStudies", "readStudy", "prepareStudy", "prepareStudyAction", "readResearchPolicy",
        "prepareResearchVote", "studiesPage", "studyPage", "studyButton", "studyForm",
        "studyFormSubmit", "researchPolicyButton", "countCohort", "cohortForm", "cohortFormSubmit",
        "costCohort",
        // Packs: about no patient.
        "packsProducts", "packsLocations", "packsCommission", "packsAggregate", "packsUnpack",
        "packsShip", "packsReceive", "packsCancel", "packsTemperature", "packsDispense",
        "packsUndo", "packsDestroy", "packsRecall", "packsMove", "packsExit", "verifyPack",
        "packJourney", "packStock", "packsHold", "packsRelease", "packsCorrect", "packEvents",
        "packEventsPage",
        "packShipments", "verifyPackPage", "packJourneyPage", "packStockPage", "packForm",
        "packFormSubmit",
        // What somebody began themselves.
        "createBinary", "updateBinary", "uploadLimits", "uploadStatus", "appendToUpload",
        "cancelUpload", "subscriptions", "subscription", "endSubscription", "updateSubscription",
    ]
}
