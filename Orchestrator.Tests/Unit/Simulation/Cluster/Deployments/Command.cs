namespace Orchestrator.Tests.Unit.Simulation.Cluster.Deployments;

/// <summary>A user's command, as far as it concerns the migration.</summary>
internal abstract record Command
{
    /// <param name="KeepsImages">it has no build, and its files name no version</param>
    public sealed record Deploy(ServiceSpec Migration, string Site, int Files, bool KeepsImages) : Command;

    public sealed record RollBack(StackRevision Target) : Command;

    public sealed record Rotate : Command;

    public sealed record Webhook(string Site) : Command;

    public sealed record UpdateDirectly : Command;

    /// <param name="BackupTime">of the simulation</param>
    public sealed record Restore(long BackupTime) : Command;

    public sealed record Reset : Command;
}
