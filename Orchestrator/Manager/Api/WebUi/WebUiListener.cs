namespace Orchestrator.Manager.Api.WebUi;

/// <param name="Address">ends with a slash</param>
/// <param name="Fingerprint">returns the fingerprint of a certificate that browsers do not trust; else null</param>
public sealed record WebUiListener(string Address, Func<string?> Fingerprint);
