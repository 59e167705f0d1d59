namespace Orchestrator.Tests.Unit.Simulation.Cluster.Deployments;

/// <summary>A user's command, as far as it concerns the migration.</summary>
internal abstract record Command
{
    /// <param name="Specs">of all services in the files</param>
    /// <param name="KeepsImages">it has no build, and its files name no version</param>
    /// <param name="Only">the services that the command names; null deploys all of them, and prunes</param>
    public sealed record Deploy(
        IReadOnlyList<ServiceSpec> Specs, string Site, int Files, bool KeepsImages, IReadOnlyList<string>? Only)
        : Command
    {
        public ServiceSpec Migration => Specs.Single(spec => spec.Name == StackVersion.Migration);

        /// <summary>A named service brings the one-shots that it awaits.</summary>
        public bool Covers(string service) =>
            Only is null || Only.Contains(service) || (service == StackVersion.Migration && Only.Contains(Site));
    }

    /// <param name="NamesTarget">it has <c>--to</c></param>
    public sealed record RollBack(StackRevision Target, bool NamesTarget) : Command;

    public sealed record Rotate : Command;

    public sealed record Webhook(string Site) : Command;

    public sealed record UpdateDirectly : Command;

    /// <param name="BackupTime">of the simulation</param>
    public sealed record Restore(long BackupTime) : Command;

    public sealed record Reset : Command;
}
