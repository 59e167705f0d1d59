using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Control.Images;
using Orchestrator.Core.Access;
using Orchestrator.Core.Images;
using Orchestrator.Core.Transport;
using Orchestrator.Manager.Api.Audit;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Leader.Images;

namespace Orchestrator.Manager.Api.Images;

/// <summary>Pushes images to the nodes, bypassing registries, and removes them. The manager only relays data.</summary>
internal sealed class ClusterImageEndpoints(ApiContext context)
{
    private const string Root = "/swarmnet/v1/images";
    private const string BuiltRoot = "/swarmnet/v1/built-images";
    private const int MaxParallel = 16;

    /// <summary>The longest name that an engine accepts.</summary>
    private const int MaxNameLength = 255;

    /// <summary>How long to wait for a node's changed description to reach this manager's state.</summary>
    private static readonly TimeSpan ReportTimeout = TimeSpan.FromSeconds(30);

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet(Root, ListAsync).Requires(Verb.Read, "image");
        routes.MapPost(Root + "/plan", PlanAsync).Requires(Verb.Plan, "image");
        routes.MapPost(Root + "/push", PushAsync).Requires(Verb.Create, "image");
        // The same push with a permission that a namespace's roles can grant. It covers only private images.
        routes.MapPost(BuiltRoot + "/plan", PlanAsync).Requires(Verb.Plan, "built-image")
            .OrAnyOf([new(Verb.Plan, "image")]);
        routes.MapPost(BuiltRoot + "/push", PushAsync).Requires(Verb.Create, "built-image")
            .OrAnyOf([new(Verb.Create, "image")]);
        routes.MapPost(Root + "/untag", UntagAsync).Requires(Verb.Delete, "image");
        routes.MapPost(Root + "/prune", PruneAsync).Requires(Verb.Prune, "image");
    }

    /// <summary>A caller bound to a namespace sees its private images, and the other tags that it uses.</summary>
    private Task ListAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var seesAll = manager.Caller.Has(new Permission(Verb.Read, "image"), Namespaces.All);
        var state = seesAll ? manager.State.AllNamespaces : manager.State;
        var needed = new Lazy<HashSet<string>>( // reads all services
            () => [.. ImageCatalog.NeededImages(state).Select(PushedReference.EngineNameOf)]);
        var tags = ImageCatalog.Copies(state).GroupBy(copy => copy.Tag)
            .Where(tag => seesAll || PrivateImages.OwnerOf(tag.Key) == manager.Caller.Namespace || tag.Any(IsNeeded));
        var images = tags.SelectMany(tag => VersionsOf(state, tag, IsNeeded))
            .OrderByDescending(image => image.TaggedAt is not null);
        return Respond.JsonAsync(http, [.. images], ClusterImageJson.Wire.IReadOnlyListPushedImageDto);

        bool IsNeeded(ImageCopy copy) => needed.Value.Contains(PushedReference.EngineNameOf(copy.Image.Reference));
    }

    /// <summary>One entry per digest that was pushed under the tag. Only the latest has a tag time.</summary>
    private static IEnumerable<PushedImageDto> VersionsOf(
        StateSnapshot state, IGrouping<string, ImageCopy> tag, Func<ImageCopy, bool> isNeeded)
    {
        var latest = ImageCatalog.Latest(state, tag);
        return tag.GroupBy(copy => copy.Name.Digest, (digest, copies) => new PushedImageDto
        {
            Name = tag.Key,
            Digest = digest,
            TaggedAt = digest == latest?.Name.Digest
                ? DateTimeOffset.FromUnixTimeMilliseconds(latest.Image.TaggedAt)
                : null,
            Size = copies.Max(copy => copy.Image.Size),
            InUse = isNeeded(copies.First()),
            Nodes = [.. copies.Select(copy => copy.Node.Description.Hostname).Order(StringComparer.Ordinal)],
        });
    }

    /// <summary>The first step of a push: finds the layers that each node already has.</summary>
    private async Task PlanAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var request = await RequestBody.ReadAsync(http, ClusterImageJson.Wire.ImagePushRequestDto);
        var name = ParsePushedReference(request.Image);
        if (!manager.Caller.Has(new Permission(Verb.Plan, "image")))
            BuiltImages.RequirePush(manager, name);
        if (request.Layers is not { Count: <= ImageConfig.MaxLayers } layers
            || !layers.All(layer => layer is not null && ImageName.IsDigest(layer)))
            throw ApiException.Bad($"Layers: expected at most {ImageConfig.MaxLayers} digests");
        var state = manager.State;
        if (request.IsBuild)
            BuiltImages.RequireUnsharedTag(state, manager.Namespace, name);
        var platform = new ImagePlatform(request.Platform?.Architecture ?? "", request.Platform?.Os ?? "", "");
        var probe = new ImageStreamRequest
        {
            Operation = ImageOperation.Probe, Image = name.Text, Layers = [.. layers],
            MayUseAnyContent = BuiltImages.MayPushAny(manager),
        };
        var latest = ImageCatalog.Resolve(state, name.WithoutDigest);
        var plan = new ImagePushPlanDto
        {
            // The clocks of managers differ, but a later push must win.
            TaggedAt = Math.Max(manager.Time.GetUtcNow().ToUnixTimeMilliseconds(), (latest?.Image.TaggedAt ?? 0) + 1),
            Nodes = await OnEachAsync(
                NamedOrAllNodes(state, request.Nodes ?? []),
                node => ImageCatalog.SkipReason(node, platform),
                ProbeAsync, http.RequestAborted),
        };
        await Respond.JsonAsync(http, plan, ClusterImageJson.Wire.ImagePushPlanDto);

        async Task<ImageReply> ProbeAsync(Node node, CancellationToken ct)
        {
            var reply = await NodesOf(manager).RequestAsync(node.Id, probe, ct);
            var hasTag = latest is not null && latest.Name.Digest == name.Digest
                && latest.Image.Origin == (request.IsBuild ? TagOrigins.Build : TagOrigins.Push)
                && PushedImage.On(node.Description).Any(
                    copy => copy.Reference == latest.Image.Reference && copy.TaggedAt == latest.Image.TaggedAt);
            return reply with { HasImage = reply.HasImage && hasTag };
        }
    }

    private async Task PushAsync(HttpContext http)
    {
        var (manager, ct) = (context.RequireManager(http), http.RequestAborted);
        StreamingBody.Allow(http);
        var name = ParsePushedReference(http.Argument("image"));
        BuiltImages.RequirePush(manager, name);
        var node = Lookups.Node(manager.State, http.Argument("node"));
        var tag = PushedReference.TagOf(name);
        manager.Audit?.Name = $"{tag} on {node.Description.Hostname}";
        if (http.Number("tagged-at", "millisecond") is not { } time
            || time == 0 || time > (ulong)manager.Time.GetUtcNow().AddYears(100).ToUnixTimeMilliseconds())
            throw ApiException.Bad("tagged-at: expected the value TaggedAt of the plan");
        var origin = http.Argument("origin");
        if (origin is not ("" or TagOrigins.Build or TagOrigins.Push))
            throw ApiException.Bad($"origin: expected {TagOrigins.Build} or {TagOrigins.Push}");
        var import = ImageCatalog.ImportRequest(manager.State, name, (long)time, origin)
            with { MayUseAnyContent = BuiltImages.MayPushAny(manager) };
        var reply = ImageCatalog.SkipReason(node) is { } reason
            ? new ImageReply { Error = reason }
            : await NodesOf(manager).ImportAsync(node.Id, import, http.Request.Body, ct);
        // A client that is still sending would see a broken connection instead of the error.
        await http.Request.Body.CopyToAsync(Stream.Null, ct);
        reply = await WaitForReportAsync(
            manager, node.Id, reply,
            copies => copies.Any(copy => copy.Tag == tag && copy.Image.TaggedAt >= import.TaggedAt),
            ct);
        if (reply.Error.Length > 0)
            AuditTarget.Fail(http);
        await Respond.JsonAsync(http, ToDto(node, reply), ClusterImageJson.Wire.NodeImageResultDto);
    }

    private async Task UntagAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        if (!ImageName.TryParse(http.Argument("image"), out var name) || name.Digest.Length > 0)
            throw ApiException.Bad($"'{http.Argument("image")}' is not a valid image name: expected NAME[:TAG]");
        var tagged = new ImageTag(manager.State.In(manager.Namespace), name).Copies.FindAll(IsTagged);
        if (tagged.Count == 0)
            throw ApiException.Missing($"no pushed image has the tag {PushedReference.TagOf(name)}");
        List<NodeImageResultDto> results = [];
        foreach (var tag in tagged.GroupBy(copy => copy.Tag, copy => copy.Node)) // the push, and the namespace's build
            results.AddRange(await OnEachAsync(
                [.. tag.DistinctBy(node => node.Id)], ImageCatalog.SkipReason,
                (node, ct) => UntagOnAsync(node, tag.Key, ct), http.RequestAborted));
        if (results.Exists(result => result.Skipped is not null))
            AuditTarget.Fail(http); // the skipped node keeps the tag
        await RespondAsync(http, results);

        static bool IsTagged(ImageCopy copy) => copy.Image.TaggedAt > 0;

        async Task<ImageReply> UntagOnAsync(Node node, string tag, CancellationToken ct)
        {
            var request = new ImageStreamRequest { Operation = ImageOperation.Untag, Image = tag };
            var reply = await NodesOf(manager).RequestAsync(node.Id, request, ct);
            return await WaitForReportAsync(
                manager, node.Id, reply, copies => !copies.Exists(copy => IsTagged(copy) && copy.Tag == tag), ct);
        }
    }

    private async Task PruneAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var request = new ImageStreamRequest { Operation = ImageOperation.Prune, MinAge = MinAge(http) };
        // Lets deployments in progress store the services that need their newly pushed images.
        var delay = PruneDelay.Of(manager.State);
        if (delay > request.MinAge)
        {
            await Task.Delay(delay, manager.Time, http.RequestAborted);
            await manager.Proposer.ReadBarrierAsync(http.RequestAborted);
            request = request with { MinAge = delay };
        }
        var awaiting = ImageCatalog.AwaitingDeployment(manager.State);
        var nodes = NamedOrAllNodes(manager.State, http.Request.Query["node"].OfType<string>());
        var results = await OnEachAsync(nodes, ImageCatalog.SkipReason, PruneOnAsync, http.RequestAborted);
        manager.Audit?.Name = string.Join(
            ", ", results.SelectMany(result => result.Removed ?? []).Select(image => image.Split('@')[0]).Distinct());
        await RespondAsync(http, results);

        async Task<ImageReply> PruneOnAsync(Node node, CancellationToken ct)
        {
            var needed = ImageCatalog.NeededImages(manager.State).AddRange(awaiting);
            var reply = await NodesOf(manager).PruneAsync(node.Id, request, needed, ct);
            return await WaitForReportAsync(
                manager, node.Id, reply, copies => !copies.Any(c => reply.Removed.Contains(c.Image.Reference)), ct);
        }
    }

    private static Task RespondAsync(HttpContext http, IReadOnlyList<NodeImageResultDto> results)
    {
        if (results.Any(result => result.Error is not null))
            AuditTarget.Fail(http);
        return Respond.JsonAsync(http, results, ClusterImageJson.Wire.IReadOnlyListNodeImageResultDto);
    }

    /// <summary>Waits until the state shows a node's change, so that the client's next request sees it.</summary>
    private static async Task<ImageReply> WaitForReportAsync(
        ManagerContext manager, NodeId node, ImageReply reply, Func<List<ImageCopy>, bool> isReported,
        CancellationToken ct)
    {
        if (reply.Error.Length > 0)
            return reply;
        var reported = await manager.WaitUntilAsync(
            state => state.Node(node) is not { } current || isReported([.. ImageCatalog.CopiesOn(current)]),
            ReportTimeout, ct);
        return reported
            ? reply
            : reply with { Error = "the node made the change, but has not reported it to the leader yet" };
    }

    private static async Task<IReadOnlyList<NodeImageResultDto>> OnEachAsync(
        List<Node> nodes, Func<Node, string?> skipReason, Func<Node, CancellationToken, Task<ImageReply>> call,
        CancellationToken ct)
    {
        var results = new NodeImageResultDto[nodes.Count];
        await Parallel.ForAsync(
            0, nodes.Count, new ParallelOptions { MaxDegreeOfParallelism = MaxParallel, CancellationToken = ct },
            async (i, token) => results[i] = skipReason(nodes[i]) is { } reason
                ? ToDto(nodes[i], new ImageReply()) with { Skipped = reason }
                : ToDto(nodes[i], await call(nodes[i], token)));
        return [.. results.OrderBy(result => result.Hostname, StringComparer.Ordinal)];
    }

    private static NodeImageResultDto ToDto(Node node, ImageReply reply) => new()
    {
        NodeId = node.Id.Value,
        Hostname = node.Description.Hostname,
        Error = Wire.OrNull(reply.Error),
        PresentLayers = reply.PresentLayers,
        IsCurrent = reply.HasImage ? true : null,
        HasContent = reply.HasContent ? true : null,
        NeedsAllLayers = reply.NeedsAllLayers,
        Removed = reply.Removed.IsEmpty ? null : [.. reply.Removed],
    };

    private static List<Node> NamedOrAllNodes(StateSnapshot state, IEnumerable<string> names) =>
        names.Select(name => Lookups.Node(state, name ?? "")).DistinctBy(node => node.Id).ToList() is [_, ..] named
            ? named
            : [.. state.Nodes.Values.Where(node => !node.Status.HasLeft)];

    private static TimeSpan MinAge(HttpContext http) => TimeSpan.FromSeconds(
        (long)Math.Min(http.Number("older-than", "second") ?? 0, int.MaxValue));

    private static ImageName ParsePushedReference(string? image) =>
        PushedReference.TryParse(image, out var name) && name.Name.Length <= MaxNameLength
            ? name
            : throw ApiException.Bad(
                $"'{image}' is not a valid reference of a pushed image: expected NAME:TAG@DIGEST, with a name of at "
                + $"most {MaxNameLength} characters");

    private static NodeImages NodesOf(ManagerContext manager) => new(manager.Streams, manager.Time);
}
