extension FeatureRoutes {
    static let trials = FeatureRoutes(
        permissions: [
            ("GET /api/v1/trials", "h"), ("POST /api/v1/trials", "E"),
            ("GET /api/v1/trials/{id}", "h"), ("GET /api/v1/trials/{id}/protocol", "h"),
            ("GET /api/v1/trials/{id}/candidates", "DN"),
            ("POST /api/v1/trials/{id}/invitations", "DN"),
            ("POST /api/v1/trials/{id}/decline", "G"), ("GET /trials", "h"),
            ("GET /trials/{id}", "h"), ("GET /publish-trial", "E"), ("POST /publish-trial", "E"),
            ("GET /trials/{id}/candidates", "DN"), ("POST /trials/{id}/candidates", "DN"),
            ("POST /trials/{id}/decline", "G"),
        ],
        apart: [
            // About no patient but the caller's own.
            "listTrials", "publishTrial", "readTrial", "readTrialProtocol", "declineTrial",
            "trialsPage", "trialPage", "trialForm", "trialFormSubmit", "trialDeclineButton",
            // The family's network has no trial: TrialsTests asks as a nurse with a hidden record.
            "listTrialCandidates", "inviteToTrial", "trialCandidatesPage", "trialInviteButton",
        ])
}
