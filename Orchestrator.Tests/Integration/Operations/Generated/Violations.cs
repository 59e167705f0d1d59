namespace Orchestrator.Tests.Integration.Operations.Generated;

internal enum Property
{
    /// <summary>No acknowledged write is lost, and every successful backup restores.</summary>
    Durability = 1,

    /// <summary>Clients observe what a successful command was asked for, and a valid command succeeds.</summary>
    ExitCode = 2,

    /// <summary>Voluntary operations fail no request, and open no protected path.</summary>
    Availability = 3,

    /// <summary>Whatever stays broken has an open problem, and its printed fix works.</summary>
    Diagnosis = 4,
}

/// <param name="Round">the index in the script</param>
/// <param name="Kind">the same whenever the same check fails, so that a replay can be compared</param>
internal sealed record Violation(int Round, Property Property, string Kind, string Detail)
{
    public override string ToString() => $"round {Round + 1}: {Property}: {Kind}: {Detail}";
}

/// <summary>Collects violations, so that a run continues and can find more than one.</summary>
internal sealed class Violations(Transcript transcript)
{
    private readonly Lock _lock = new();

    public int Round { get; set; }

    public ImmutableList<Violation> All { get; private set; } = [];

    /// <summary>Keeps the first violation of each kind in a round.</summary>
    public void Add(Property property, string kind, string detail)
    {
        lock (_lock)
        {
            if (All.Any(known => known.Round == Round && known.Kind == kind))
                return;
            All = All.Add(new(Round, property, kind, detail.Trim()));
            transcript.Add($"VIOLATION {All[^1]}");
        }
    }
}
