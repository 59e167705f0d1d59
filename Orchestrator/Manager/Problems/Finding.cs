namespace Orchestrator.Manager.Problems;

public enum Severity
{
    Ok,

    /// <summary>Works now, but will stop working soon or after the next failure.</summary>
    Warn,

    /// <summary>Does not work.</summary>
    Error,
}

/// <param name="Check">the one-word name of the check</param>
/// <param name="Summary">the observed state</param>
/// <param name="Detail">the consequence; empty when all is well, like <paramref name="Fix"/></param>
public sealed record Finding(Severity Severity, string Check, string Summary, string Detail = "", string Fix = "");
