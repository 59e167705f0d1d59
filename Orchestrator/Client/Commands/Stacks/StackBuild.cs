using System.Collections.Concurrent;
using Orchestrator.Client.Commands.Access;
using Orchestrator.Client.Commands.Images;
using Orchestrator.Client.Commands.Scheduling;
using Orchestrator.Client.Commands.Stacks.Builds;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Images;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Builds the images of a stack with the local Docker engine, and pushes those that the nodes lack.</summary>
/// <remarks>In the cluster, a build has a name that is private to its namespace.</remarks>
/// <param name="isDryRun">nothing is to be pushed</param>
internal sealed class StackBuild(Invocation cli, bool isDryRun) : IAsyncDisposable
{
    public const string FlagName = "--build";

    /// <summary>The built images, keyed by their names in the files.</summary>
    private readonly ConcurrentDictionary<string, BuiltImage> _built = new(StringComparer.Ordinal);

    /// <summary>The exports that are still to be pushed, by name. Names of one build share an export.</summary>
    private readonly ConcurrentDictionary<string, LocalExport> _unpushed = new(StringComparer.Ordinal);

    private readonly ConcurrentQueue<LocalExport> _exports = new();
    private readonly LocalBuilds _localBuilds = new(cli, isDryRun);
    private string _namespace = "";

    /// <inheritdoc cref="DesiredStackDto.BuiltImages"/>
    public Dictionary<string, BuiltImageDto> Images => _built.ToDictionary(pair => pair.Key, pair => new BuiltImageDto
    {
        Digest = pair.Value.Digest,
        Platform = new() { Os = pair.Value.Platform.Os, Architecture = pair.Value.Platform.NodeArchitecture },
        Volumes = pair.Value.Volumes,
    });

    public bool HasPushes => !_unpushed.IsEmpty;

    /// <summary>Builds each image once. Pushes nothing.</summary>
    public async Task BuildAsync(IEnumerable<PlannedService> planned, CancellationToken ct)
    {
        var services = planned.Where(service => service.Build is not null).ToList();
        if (services.Count == 0)
        {
            cli.Error.WriteLine($"Warning: {FlagName} has no effect: no service has a build section");
            return;
        }
        // Only these can do without a push, which is what protects a new image from a prune.
        var inUse = (await cli.Api.ListPushedImagesAsync(ct)).Where(image => image.InUse).ToList();
        if (!isDryRun)
        {
            await cli.Api.RequireWritableAsync(ct);
            _namespace = (await cli.Api.GetIdentityAsync(null, null, null, ct)).Namespace;
        }
        var names = services.Select(service => service.Build!.Image).ToHashSet();
        await _localBuilds.RunAsync(
            from service in services
            where !_built.ContainsKey(service.Build!.Image) // by an earlier plan
            select (service.Key!, service.Build!),
            (group, localTag, image, token) =>
                CollectAsync([.. group.Images.Where(names.Contains)], localTag, image, inUse, token),
            ct);
        if (_unpushed.Values.All(export => export.IsStarted)) // otherwise a push may still need an export
            _localBuilds.RemoveTemporaryTags();
    }

    /// <summary>Points the cluster's tags to the new images, so call it only after validating the deployment.</summary>
    public async Task PushAsync(CancellationToken ct)
    {
        var pushes = _unpushed.OrderBy(pair => pair.Key, StringComparer.Ordinal).Select(pair =>
            new ImagePush(cli, TagOf(pair.Key), _built[pair.Key], pair.Value.ReadAsync) { IsBuild = true }).ToList();
        var names = string.Join(", ", _unpushed.Keys.Order(StringComparer.Ordinal));
        _unpushed.Clear(); // a deployment that is planned again does not push again
        // Check the other images before pushing the first, so that no tag changes if the manager rejects one.
        foreach (var push in pushes.Skip(1))
            await push.CheckAsync(ct);
        foreach (var push in pushes)
            await push.RunAsync([], ct);
        if (pushes.Count > 0 && !cli.IsOn("--quiet"))
            cli.Error.WriteLine($"Pushed {names} to "
                + $"{DecisionText.Count(pushes.SelectMany(push => push.Receivers).Distinct().Count(), "node")} "
                + $"({Amounts.OfBytes(pushes.Sum(push => push.SentBytes))} sent)");
        _localBuilds.RemoveTemporaryTags();
    }

    public ValueTask DisposeAsync()
    {
        foreach (var export in _exports)
            export.Dispose();
        return _localBuilds.DisposeAsync();
    }

    private string TagOf(string name) => PrivateImages.NameOf(_namespace, name);

    /// <summary>Queues a push for each image that a node lacks, and exports it if a node needs its data.</summary>
    /// <param name="image">its digest is certain only if the cluster knows it</param>
    private async Task CollectAsync(
        List<string> names, string localTag, BuiltImage? image, List<PushedImageDto> inUse, CancellationToken ct)
    {
        var export = new LocalExport(cli, localTag);
        _exports.Enqueue(export);
        var used = inUse.FindAll(one => one.Digest == image?.Digest);
        foreach (var name in names)
        {
            var nodes = image is null || isDryRun ? [] : await ProbeAsync(TagOf(name), image, ct);
            var isCurrent = isDryRun
                ? used.Count > 0
                : nodes.Count > 0 && nodes.TrueForAll(node => node.IsCurrent == true)
                    && used.Exists(one => one.Name == TagOf(name));
            var needsData = !isCurrent && (nodes.Count == 0 || nodes.Exists(node => node.HasContent != true));
            _built[name] = needsData ? BuiltImage.Of((await export.ReadAsync(ct)).Image.Config) : image!;
            if (!isCurrent && !isDryRun)
                _unpushed[name] = export;
        }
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
}
