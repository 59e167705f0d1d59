namespace Orchestrator.Client.Stacks;

/// <summary>The meaning of a Compose file where Swarm mode and Docker Compose differ. It affects only the translation
/// into service settings.</summary>
public enum Semantics
{
    /// <summary>Like <see cref="Swarm"/>, except where that loses data or repeats a setup step. The other differences
    /// from Compose get a hint instead of their warnings.</summary>
    Unstated,
    Swarm,
    Compose,
}

internal static class SemanticsKey
{
    public const string Name = "x-swarmnet-semantics";

    /// <summary>The line that selects <see cref="Semantics.Compose"/>.</summary>
    public const string Compose = $"{Name}: compose";
}
