using Orchestrator.Client.Commands.Images;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Images;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Builds the images of a stack with the local Docker engine, and pushes them to the nodes.</summary>
/// <remarks>Each build gets two local tags: the image's name in the Compose file, which stays, and a temporary one. In
/// the cluster, its tag is the name in the file, or the private name that <see cref="BuildNames"/> chooses.</remarks>
/// <param name="builds">false skips building: services then only keep the images of earlier builds</param>
internal sealed class StackBuild(Invocation cli, bool builds) : IDisposable
{
    public const string FlagName = "--build";

    /// <summary>The built images, keyed by their tags in the cluster.</summary>
    private readonly OrderedDictionary<string, ImageSource> _built = new(StringComparer.Ordinal);
    private readonly HashSet<string> _pushed = new(StringComparer.Ordinal);

    /// <summary>The Compose file's names of the images that this command has built in the local engine.</summary>
    private readonly HashSet<string> _inEngine = new(StringComparer.Ordinal);

    /// <summary>The built images, as the specs name them.</summary>
    public IReadOnlyList<string> Names => [.. _built.Select(pair => $"{pair.Key}@{ConfigOf(pair.Value).Digest}")];

    /// <returns>the <c>VOLUME</c> paths of a built image; null for any other image</returns>
    public IReadOnlyList<string>? VolumesOf(string image) =>
        image.Split('@') is [var tag, var digest] && _built.TryGetValue(tag, out var source)
        && ConfigOf(source).Digest == digest
            ? ConfigOf(source).Volumes
            : null;

    /// <summary>Builds each image once, and writes the image references into the plan. Pushes nothing.</summary>
    public async Task PrepareAsync(StackPlan plan, CancellationToken ct)
    {
        var privateNames = await BuildNames.ChooseAsync(cli, plan, ct);
        foreach (var container in plan.Services.SelectMany(service => service.Spec.TaskTemplate.Containers()))
            container.Image = privateNames.GetValueOrDefault(container.Image ?? "") ?? container.Image;
        if (builds)
            await BuildAllAsync(plan, privateNames, ct);
    }

    /// <summary>Points the cluster's tags to the new images, so call it only after validating the deployment.</summary>
    public async Task PushAsync(CancellationToken ct)
    {
        var pushes = _built.Where(pair => !_pushed.Contains(pair.Key)).Select(pair =>
            new ImagePush(cli, pair.Value.Archive, pair.Key, pair.Value.Images[0].Value) { IsBuild = true }).ToList();
        _pushed.UnionWith(_built.Keys); // a deployment that is planned again does not push again
        // Check the other images before pushing the first, so that no tag changes if the manager rejects one.
        foreach (var push in pushes.Skip(1))
            await push.CheckAsync(ct);
        foreach (var push in pushes)
            await push.RunAsync([], ct);
    }

    public void Dispose()
    {
        foreach (var source in _built.Values)
            source.Dispose();
    }

    private static ImageConfig ConfigOf(ImageSource source) => source.Images[0].Value.Config;

    private async Task BuildAllAsync(StackPlan plan, Dictionary<string, string> privateNames, CancellationToken ct)
    {
        var services = plan.Services.Where(service => service.Build is not null)
            .DistinctBy(service => service.Build!.Image).ToList();
        if (services.Count == 0)
        {
            cli.Error.WriteLine($"Warning: {FlagName} has no effect: no service has a build section");
            return;
        }
        await ImageCommands.RequireSupportAsync(cli, ct);
        foreach (var service in services)
        {
            var tag = privateNames.GetValueOrDefault(service.Build!.Image, service.Build.Image);
            if (!_built.TryGetValue(tag, out var source))
                _built[tag] = source = await BuildAsync(service.Key, service.Build, ct);
            PinToDigestAndPlatform(plan, tag, ConfigOf(source));
        }
    }

    /// <summary>Uses a temporary tag, because the Compose file's tag may name an earlier or concurrent build.</summary>
    private async Task<ImageSource> BuildAsync(string service, PlannedBuild build, CancellationToken ct)
    {
        var tag = await RunBuildAsync(service, build, ct);
        try
        {
            return await ImageSource.FromEngineAsync(cli, tag, ct);
        }
        finally
        {
            await UntagAsync(tag);
        }
    }

    private Task<int> UntagAsync(string tag) =>
        cli.Context.RunDocker(new(["rmi", "--no-prune", tag]), Stream.Null, CancellationToken.None);

    /// <summary>First builds the images of other services that this build uses as contexts (its bases).</summary>
    /// <returns>the temporary tag</returns>
    private async Task<string> RunBuildAsync(string service, PlannedBuild build, CancellationToken ct)
    {
        foreach (var other in build.Bases.Where(other => !_inEngine.Contains(other.Image)))
            await UntagAsync(await RunBuildAsync(service, other, ct)); // the base keeps its name from the Compose file
        var tag = $"swarmnet-build:{IdSource.Secure.Next()}";
        await using var output = cli.Context.OpenErrorOutput();
        await RunAsync([]);
        // A builder outside the engine needs --load. It is not the default because the classic builder rejects it.
        if (!await IsInEngineAsync())
        {
            if (!build.Bases.IsEmpty)
                throw new CliException(
                    ExitCode.Failed, $"service {service} has a service: context, which this builder cannot read", null,
                    "Use the engine's own builder: BUILDX_BUILDER=default");
            await RunAsync(["--load"]);
        }
        _inEngine.Add(build.Image);
        return tag;

        async Task RunAsync(string[] flags)
        {
            string[] quiet = cli.IsOn("--quiet") ? ["--quiet"] : [];
            string[] arguments = ["build", .. quiet, .. flags, $"--tag={tag}", .. build.Arguments];
            if (await cli.Context.RunDocker(new(arguments, build.Variables), output, ct) != 0)
                throw new CliException(ExitCode.Failed, $"building service {service} failed, so nothing was deployed");
        }

        async Task<bool> IsInEngineAsync()
        {
            using var ids = new MemoryStream();
            return await cli.Context.RunDocker(new(["images", "--quiet", tag]), ids, ct) == 0 && ids.Length > 0;
        }
    }

    private static void PinToDigestAndPlatform(StackPlan plan, string tag, ImageConfig image)
    {
        foreach (var task in plan.Services.Select(service => service.Spec.TaskTemplate!))
        {
            if (task.ContainerSpec!.Image == tag)
            {
                task.Placement ??= new PlacementDto();
                task.Placement.Platforms ??=
                    [new PlatformDto { Os = image.Platform.Os, Architecture = image.Platform.NodeArchitecture }];
            }
            foreach (var container in task.Containers().Where(container => container.Image == tag))
                container.Image = $"{tag}@{image.Digest}";
        }
    }
}
