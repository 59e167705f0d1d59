using Orchestrator.Client.Commands.Stacks.Builds;
using Orchestrator.Client.Convergence;
using Orchestrator.Client.Transport;
using Orchestrator.Core.Images;

namespace Orchestrator.Client.Commands.Images;

/// <summary>Sends one image to the nodes, each of which gets only the layers that it lacks.</summary>
/// <param name="readData">called only if a node needs data, and possibly several times</param>
internal sealed class ImagePush(
    Invocation cli, string tag, BuiltImage image, Func<CancellationToken, Task<ImageData>> readData)
{
    private const int MaxParallel = 4;

    private static readonly TimeSpan RedrawInterval = TimeSpan.FromMilliseconds(100);

    private readonly string _reference = $"{tag}@{image.Digest}";
    private readonly Lock _lock = new();
    private readonly bool _isQuiet = cli.IsOn("--quiet");
    private ProgressPrinter? _bar;
    private long _drawnAt;
    private long _sent;
    private long _total;

    public ImagePush(Invocation cli, string tag, ImageData data)
        : this(cli, tag, BuiltImage.Of(data.Image.Config), _ => Task.FromResult(data))
    {
    }

    /// <inheritdoc cref="ImagePushRequestDto.IsBuild"/>
    public bool IsBuild { get; init; }

    /// <summary>After a run: the IDs of the nodes that have the image.</summary>
    public IReadOnlyList<string> Receivers { get; private set; } = [];

    /// <summary>After a run: the sum over all nodes.</summary>
    public long SentBytes { get; private set; }

    /// <param name="nodes">empty for all</param>
    /// <returns>the reference that pins the image</returns>
    /// <exception cref="CliException">a node failed, or none could take the image</exception>
    public async Task<string> RunAsync(IReadOnlyList<string> nodes, CancellationToken ct)
    {
        using var api = PushedImageClient.OpenLongRunning(cli);
        var plan = await PlanAsync(api, nodes, ct);
        var results = plan.Nodes.ToArray();
        var sent = new long[results.Length];
        foreach (var node in results.Where(node => IsUsable(node) && node.HasContent != true))
            _total += ImageTransfer.LengthOf((await readData(ct)).Image, node.PresentLayers);
        _bar = !_isQuiet && cli.Context is { ErrorIsTerminal: true, IsDumbTerminal: false }
            ? ProgressPrinter.For(cli.Context)
            : null;
        await Parallel.ForAsync(
            0, results.Length, new ParallelOptions { MaxDegreeOfParallelism = MaxParallel, CancellationToken = ct },
            async (i, token) =>
            {
                if (IsUsable(results[i]))
                    (results[i], sent[i]) = await SendAsync(api, results[i], plan.TaggedAt, token);
            });
        _bar?.Show(Array.Empty<string>());
        foreach (var (node, bytes) in results.Zip(sent))
            if (!WriteProblem(cli, node) && !_isQuiet && !IsBuild) // a stack sums up its pushes
                cli.Error.WriteLine($"{node.Hostname}: sent {image.Layers.Length - node.PresentLayers} of "
                    + $"{image.Layers.Length} layers of {tag} ({Amounts.OfBytes(bytes)})");
        if (!results.Any(IsUsable))
            throw new CliException(ExitCode.Failed, $"no node received {tag}");
        var failed = results.Count(node => node.Error is not null);
        if (failed > 0)
            throw new CliException(
                ExitCode.Failed, $"pushing {tag} failed on {failed} of {results.Length} nodes", null,
                "The other nodes have the image, and the tag refers to it. Push again to retry.");
        (Receivers, SentBytes) = ([.. results.Where(IsUsable).Select(node => node.NodeId)], sent.Sum());
        return _reference;
    }

    /// <exception cref="CliException">the manager would reject the push</exception>
    public async Task CheckAsync(CancellationToken ct)
    {
        using var api = PushedImageClient.OpenLongRunning(cli);
        await PlanAsync(api, [], ct);
    }

    /// <returns>whether the node was skipped or failed</returns>
    public static bool WriteProblem(Invocation cli, NodeImageResultDto node)
    {
        var skipped = $"{node.Hostname}: skipped: {node.Skipped}";
        if (node.Skipped is not null && cli.ShownWarnings.Add(skipped)) // each image of a stack skips the same nodes
            cli.Error.WriteLine(skipped);
        if (node.Error is not null)
            cli.Error.WriteLine($"{node.Hostname}: failed: {node.Error}");
        return !IsUsable(node);
    }

    private static bool IsUsable(NodeImageResultDto node) => node is { Skipped: null, Error: null };

    private Task<ImagePushPlanDto> PlanAsync(ApiClient api, IReadOnlyList<string> nodes, CancellationToken ct)
    {
        var platform = image.Platform;
        return api.PlanPushAsync(
            new ImagePushRequestDto
            {
                Image = _reference, Layers = image.Layers, Nodes = nodes, IsBuild = IsBuild,
                Platform = new ImagePlatformDto { Os = platform.Os, Architecture = platform.Architecture },
            },
            ct);
    }

    private async Task<(NodeImageResultDto Result, long Bytes)> SendAsync(
        ApiClient api, NodeImageResultDto node, long taggedAt, CancellationToken ct)
    {
        var data = node.HasContent == true ? null : await readData(ct);
        var omitted = data is null ? image.Layers.Length : node.PresentLayers;
        var bytes = data is null ? 0 : ImageTransfer.LengthOf(data.Image, omitted);
        var result = await api.PushImageAsync(
            _reference, node.NodeId, taggedAt, IsBuild, data is null ? [] : Transfer(data, omitted), ct);
        if (!result.NeedsAllLayers)
            return (result with { PresentLayers = omitted }, bytes);
        data = await readData(ct);
        var fullLength = ImageTransfer.LengthOf(data.Image, 0);
        lock (_lock)
            _total += fullLength;
        result = await api.PushImageAsync(_reference, node.NodeId, taggedAt, IsBuild, Transfer(data, 0), ct);
        return (result, bytes + fullLength);
    }

    private IEnumerable<ReadOnlyMemory<byte>> Transfer(ImageData data, int omitted)
    {
        foreach (var chunk in ImageTransfer.Encode(data.Archive, data.Image, omitted))
        {
            yield return chunk;
            Advance(chunk.Length);
        }
    }

    private void Advance(int bytes)
    {
        var clock = cli.Context.Clock;
        lock (_lock)
        {
            _sent += bytes;
            if (_bar is null || (_sent < _total && clock.GetElapsedTime(_drawnAt) < RedrawInterval))
                return;
            _drawnAt = clock.GetTimestamp();
            var line = $"{TextFormat.ProgressBar(_sent, _total)} {Amounts.OfBytes(_sent)} of {Amounts.OfBytes(_total)}"
                + (_sent < _total ? "" : ", unpacking") + $": {tag}";
            _bar.Show([TextFormat.Truncate(line, Math.Max(cli.Context.TerminalSize().Width - 1, 2))]);
        }
    }
}
