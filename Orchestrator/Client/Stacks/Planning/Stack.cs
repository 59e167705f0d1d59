using Orchestrator.Client.Stacks.Reading;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Stacks.Planning;

/// <summary>State that is shared while the services of a stack are planned.</summary>
internal sealed class Stack
{
    public Stack(Section root, string name, StackSources reading, ServiceSelection services)
    {
        Marks = new StackNaming(name);
        Reading = reading;
        Services = services;
        Networks = new StackNetworks(root, Marks);
        Volumes = new StackVolumes(root, Marks);
        Secrets = new StackContents(root, StackContents.Secrets, Marks, reading);
        Configs = new StackContents(root, StackContents.Configs, Marks, reading);
    }

    public StackNaming Marks { get; }

    public StackSources Reading { get; }

    public ServiceSelection Services { get; }

    public StackNetworks Networks { get; }

    public StackVolumes Volumes { get; }

    public StackContents Secrets { get; }

    public StackContents Configs { get; }

    /// <inheritdoc cref="ComposeInput.Builds"/>
    public bool Builds { get; init; }

    /// <inheritdoc cref="ComposeInput.IsBuildDeployed"/>
    public required Func<string, bool> IsBuildDeployed { get; init; }

    /// <inheritdoc cref="StackPlan.BuildableImages"/>
    public HashSet<string> BuildableImages { get; } = new(StringComparer.Ordinal);

    /// <inheritdoc cref="StackPlan.ExplicitlyWritable"/>
    public HashSet<string> ExplicitlyWritable { get; } = new(StringComparer.Ordinal);

    /// <summary>By image name: services may share a build.</summary>
    public Dictionary<string, PlannedBuild> BuiltImages { get; } = new(StringComparer.Ordinal);

    /// <summary>By host and path: the section of the service that has the route.</summary>
    public Dictionary<string, string> RouteOwners { get; } = new(StringComparer.Ordinal);

    /// <summary>By host.</summary>
    public Dictionary<string, TlsMode> TlsModes { get; } = new(StringComparer.Ordinal);

    /// <summary>The keys of <see cref="StackPlan.ProjectPaths"/>, each with its form in the file.</summary>
    public Dictionary<string, string> ProjectPaths { get; } = new(StringComparer.Ordinal);

    /// <inheritdoc cref="StackPlan.LocalFolders"/>
    public SortedSet<string> LocalFolders { get; } = new(StringComparer.Ordinal);
}

/// <summary>Access to referenced files and to variables.</summary>
internal sealed record StackSources(SourceFiles Sources, ProjectVariables Variables)
{
    /// <summary>An included project has variables of its own.</summary>
    public ProjectVariables VariablesAt(ComposePlace place) =>
        Sources.Variables.GetValueOrDefault(place.Source, Variables);

    /// <summary>Resolves a variable that a service lists by name only.</summary>
    public string? Inherit(Section section, string name, ComposePlace place)
    {
        var value = Variables.Find(name);
        // Docker Compose uses an included project's variables here only in some syntaxes.
        if (value is null && VariablesAt(place).Find(name) is not null)
            section.Problems.Warning(place, $"{Shown.Short(name)} is not taken from the variables of the included "
                + $"project: write {Shown.Short(name)}=${{{Shown.Short(name)}}}");
        return value;
    }
}
