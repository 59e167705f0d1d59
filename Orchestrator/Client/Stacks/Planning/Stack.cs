using Orchestrator.Client.Stacks.Reading;
using Orchestrator.Core.Options;
using Orchestrator.Core.Primitives.Archives;

namespace Orchestrator.Client.Stacks.Planning;

internal sealed class Stack(Section root, StackNaming naming, ProjectSources project, ServiceSelection services)
{
    public StackNaming Naming { get; } = naming;

    public ProjectSources Project { get; } = project;

    /// <inheritdoc cref="ProjectSources.IsCompose"/>
    public bool IsCompose => Project.IsCompose;

    public required Semantics Semantics { get; init; }

    public ServiceSelection Services { get; } = services;

    public StackNetworks Networks { get; } = new(root, naming, project.IsCompose);

    public StackVolumes Volumes { get; } = new(root, naming);

    public StackContents Secrets { get; } = new(root, StackContents.Secrets, naming, project);

    public StackContents Configs { get; } = new(root, StackContents.Configs, naming, project);

    public bool Builds { get; init; }

    public HashSet<string> GeneratedImages { get; } = new(StringComparer.Ordinal);

    public HashSet<string> BuildableImages { get; } = new(StringComparer.Ordinal);

    public HashSet<string> ExplicitlyWritable { get; } = new(StringComparer.Ordinal);

    /// <summary>By image name: services may share a build.</summary>
    public Dictionary<string, PlannedBuild> BuiltImages { get; } = new(StringComparer.Ordinal);

    /// <summary>By host and path: the section of the service that has the route.</summary>
    public Dictionary<string, string> RouteOwners { get; } = new(StringComparer.Ordinal);

    /// <summary>By host.</summary>
    public Dictionary<string, TlsMode> TlsModes { get; } = new(StringComparer.Ordinal);

    /// <summary>The keys of <see cref="StackPlan.ProjectPaths"/>, each with its form in the file.</summary>
    public Dictionary<string, string> ProjectPaths { get; } = new(StringComparer.Ordinal);

    /// <inheritdoc cref="StackPlan.PathVolumes"/>
    public Dictionary<string, PlannedPathVolume> PathVolumes { get; } = new(StringComparer.Ordinal);

    public SortedSet<string> LocalFolders { get; } = new(StringComparer.Ordinal);

    public ShortBindSources ShortBindSources { get; } = new();
}

internal sealed record ProjectSources(SourceFiles Sources, ProjectVariables Variables)
{
    /// <summary>The files ask for <see cref="Semantics.Compose"/>.</summary>
    public bool IsCompose { get; init; }

    /// <inheritdoc cref="ComposeInput.Stat"/>
    public Func<string, FileStat?> Stat { get; init; } = _ => null;

    /// <summary>The unset variables that the files of <c>env_file</c> use.</summary>
    public List<VariableUseDto> UnsetInFiles { get; } = [];

    public ProjectVariables VariablesAt(SourceLocation location) =>
        Sources.Variables.GetValueOrDefault(location.Source, Variables);

    public string? Inherit(Section section, string name, SourceLocation location)
    {
        var value = Variables.Find(name);
        // Docker Compose uses an included project's variables here only in some syntaxes.
        if (value is null && VariablesAt(location).Find(name) is not null)
            section.Problems.Warning(location, $"{Excerpt.Of(name)} is not taken from the variables of the included "
                + $"project: write {Excerpt.Of(name)}=${{{Excerpt.Of(name)}}}");
        return value;
    }
}
