using Orchestrator.Client.Stacks;

namespace Orchestrator.Client.ProjectPaths;

/// <summary>A container's bind mount of a project path: a source that is relative to the Compose file.</summary>
/// <param name="ProjectPath">the relative form, such as <c>./data</c>, which is the same in every checkout</param>
internal sealed record ProjectMount(
    string ProjectPath, PlannedService Service, ContainerSpecDto Container, MountDto Mount)
{
    /// <summary>The absolute form of the path, on this host.</summary>
    public string Source { get; } = Mount.Source!;

    public string Target => Path.TrimEndingDirectorySeparator(Mount.Target!);

    public bool IsWritable => !Mount.ReadOnly;
}
