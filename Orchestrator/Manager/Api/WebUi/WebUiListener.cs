namespace Orchestrator.Manager.Api.WebUi;

/// <summary>Where this host serves the page.</summary>
/// <param name="Address">ends with a slash</param>
/// <param name="Fingerprint">of a certificate that no browser knows; null when that is not so</param>
public sealed record WebUiListener(string Address, Func<string?> Fingerprint);
