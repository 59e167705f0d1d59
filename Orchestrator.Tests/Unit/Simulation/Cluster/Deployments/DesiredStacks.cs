using Orchestrator.Contracts;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Deployments.Planning;
using Orchestrator.Manager.Api.Services.Specs;
using static Orchestrator.Tests.Unit.Simulation.Cluster.Deployments.StackVersion;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Deployments;

/// <summary>The documents that a client sends for a version of the files.</summary>
internal static class DesiredStacks
{
    public static DesiredStackDto Of(StackVersion version, Command.Deploy command)
    {
        var buildable = command.Specs.Select(spec => spec.Name).Where(version.HasBuild).ToList();
        var built = buildable.FindAll(name => !command.OmitsBuild && command.Covers(name));
        var labels = StringMap.Empty.Add(StackLabels.Namespace, Stack);
        var desired = new DesiredNamespaceDto
        {
            Name = version.Namespace, Create = true,
            Services = [.. command.Specs.Select(ServiceOf)],
            Networks = [new() { Name = Network, Spec = new() { Name = Network, Driver = "overlay", Labels = labels } }],
            Secrets = version.IsStaging ? [] : [new() { Name = Password }],
        };
        ProjectFilesDto files = new() { Source = ProjectFolder, Name = "sql", Digest = $"content:{version.Files}" };
        return new()
        {
            Namespaces = [desired], Only = command.Only, Prune = command.Only is null,
            ResolveImages = StackImages.Never,
            ImagesFrom = command.Source is null ? null : $"{Staging}/{Stack}",
            BuiltImages = built.ToDictionary(
                version.TagOf, name => new BuiltImageDto { Digest = Inputs.ContentOf(version.ImageOf(name)) }),
            BuildableImages = [.. buildable.Except(built).Select(version.TagOf)],
            GeneratedImages = [.. buildable.Select(version.TagOf)],
            ProjectPaths = version.MountsFiles ? StringMap.Empty.Add(ProjectFolder, "./sql") : null,
            ProjectFiles = version.MountsFiles ? [files] : null,
        };

        DesiredServiceDto ServiceOf(ServiceSpec spec) => new()
        {
            Spec = ServiceSpecMapper.ToDto(With(spec, one => one with { Image = version.TagOf(spec.Name) })),
        };
    }
}
