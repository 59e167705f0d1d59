using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Deployments;

/// <summary>A user's command, as far as it concerns the migration.</summary>
internal abstract record Command
{
    /// <param name="Specs">of all services in the files, with the images that a build would give them</param>
    /// <param name="OmitsBuild">the files have build sections, but the command has no <c>--build</c></param>
    /// <param name="Only">the services that the command names; null deploys all of them, and prunes</param>
    public sealed record Deploy(
        IReadOnlyList<ServiceSpec> Specs, string Site, int Files, bool OmitsBuild, IReadOnlyList<string>? Only)
        : Command
    {
        /// <summary>The namespace of <c>--images-from</c>, as the manager has seen it; null without the flag.</summary>
        public StateSnapshot? Source { get; init; }

        /// <summary>Neither the command nor its files name a version.</summary>
        public bool KeepsImages => OmitsBuild && Source is null;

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
