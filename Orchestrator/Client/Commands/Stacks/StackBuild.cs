using System.Collections.Concurrent;
using Orchestrator.Client.Commands.Images;
using Orchestrator.Client.Commands.Stacks.Builds;
using Orchestrator.Client.Stacks;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Builds the images of a stack with the local Docker engine, and pushes those that the nodes lack.</summary>
/// <remarks>In the cluster, an image's tag is its name in the Compose file, or the private name that
/// <see cref="BuildNames"/> chooses.</remarks>
/// <param name="builds">false skips building: services then only keep the images of earlier builds</param>
internal sealed class StackBuild(Invocation cli, bool builds) : IAsyncDisposable
{
    public const string FlagName = "--build";

    /// <summary>The built images, keyed by their tags in the cluster.</summary>
    private readonly ConcurrentDictionary<string, BuiltImage> _built = new(StringComparer.Ordinal);

    /// <summary>The exports that are still to be pushed, by the same tags. Tags of one build share an export.</summary>
    private readonly ConcurrentDictionary<string, LocalExport> _unpushed = new(StringComparer.Ordinal);

    private readonly ConcurrentQueue<LocalExport> _exports = new();
    private readonly LocalBuilds _localBuilds = new(cli);

    /// <inheritdoc cref="DesiredStackDto.BuiltImages"/>
    public Dictionary<string, IReadOnlyList<string>> Volumes => _built.ToDictionary(
        pair => $"{pair.Key}@{pair.Value.Digest}", IReadOnlyList<string> (pair) => pair.Value.Volumes);

    public bool HasPushes => !_unpushed.IsEmpty;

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
        var pushes = _unpushed.OrderBy(pair => pair.Key, StringComparer.Ordinal).Select(pair =>
            new ImagePush(cli, pair.Key, _built[pair.Key], pair.Value.ReadAsync) { IsBuild = true }).ToList();
        _unpushed.Clear(); // a deployment that is planned again does not push again
        // Check the other images before pushing the first, so that no tag changes if the manager rejects one.
        foreach (var push in pushes.Skip(1))
            await push.CheckAsync(ct);
        foreach (var push in pushes)
            await push.RunAsync([], ct);
        _localBuilds.RemoveTemporaryTags();
    }

    public ValueTask DisposeAsync()
    {
        foreach (var export in _exports)
            export.Dispose();
        return _localBuilds.DisposeAsync();
    }

    private async Task BuildAllAsync(StackPlan plan, Dictionary<string, string> privateNames, CancellationToken ct)
    {
        var services = plan.Services.Where(service => service.Build is not null).ToList();
        if (services.Count == 0)
        {
            cli.Error.WriteLine($"Warning: {FlagName} has no effect: no service has a build section");
            return;
        }
        await ImageCommands.RequireAccessAsync(cli, ct);
        var tags = services.Select(service => service.Build!.Image).Distinct()
            .ToDictionary(image => image, image => privateNames.GetValueOrDefault(image, image));
        var inUse = await ImagesInUseAsync(ct);
        await _localBuilds.RunAsync(
            from service in services
            where !_built.ContainsKey(tags[service.Build!.Image]) // by an earlier plan
            select (service.Key, service.Build!),
            (group, localTag, image, token) => CollectAsync(
                [.. group.Images.Where(tags.ContainsKey).Select(name => tags[name])], localTag, image, inUse, token),
            ct);
        if (_unpushed.Values.All(export => export.IsStarted)) // otherwise a push may still need an export
            _localBuilds.RemoveTemporaryTags();
        foreach (var tag in tags.Values)
            PinToDigestAndPlatform(plan, tag, _built[tag]);
    }

    /// <summary>Queues a push for each tag that a node lacks, and exports the image if a node needs its data.</summary>
    /// <returns>whether a push was queued</returns>
    private async Task<bool> CollectAsync(
        List<string> tags, string localTag, BuiltImage? image, HashSet<string> inUse, CancellationToken ct)
    {
        var export = new LocalExport(cli, localTag);
        _exports.Enqueue(export);
        foreach (var tag in tags)
        {
            var nodes = image is null ? [] : await ProbeAsync(tag, image, ct);
            var isCurrent = nodes.Count > 0 && nodes.TrueForAll(node => node.IsCurrent == true)
                && inUse.Contains($"{ImageSource.TagOf(tag)}@{image!.Digest}");
            var needsData = !isCurrent && (nodes.Count == 0 || nodes.Exists(node => node.HasContent != true));
            _built[tag] = needsData ? BuiltImage.Of((await export.ReadAsync(ct)).Image.Config) : image!;
            if (!isCurrent)
                _unpushed[tag] = export;
        }
        return tags.Exists(_unpushed.ContainsKey);
    }

    /// <summary>Only these can do without a push, which is what protects a new image from a prune.</summary>
    private async Task<HashSet<string>> ImagesInUseAsync(CancellationToken ct)
    {
        var images = await OptionalCall.TryAsync(() => cli.Api.ListPushedImagesAsync(ct), e => e.Status == 403);
        return [.. (images ?? []).Where(image => image.InUse).Select(image => $"{image.Name}@{image.Digest}")];
    }

    /// <summary>The nodes that can take the image. The request has no layers, so that no node searches them.</summary>
    private async Task<List<NodeImageResultDto>> ProbeAsync(string tag, BuiltImage image, CancellationToken ct)
    {
        using var api = PushedImageClient.OpenLongRunning(cli);
        var plan = await api.PlanPushAsync(
            new()
            {
                Image = $"{tag}@{image.Digest}", IsBuild = true,
                Platform = new() { Os = image.Platform.Os, Architecture = image.Platform.Architecture },
            },
            ct);
        return [.. plan.Nodes.Where(node => node.Skipped is null)];
    }

    private static void PinToDigestAndPlatform(StackPlan plan, string tag, BuiltImage image)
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
