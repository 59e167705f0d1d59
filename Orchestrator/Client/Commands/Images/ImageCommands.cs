using System.Globalization;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Images;

internal static class ImageCommands
{
    private const string Input = "--input";
    private const string Node = "--node";
    private const string OlderThan = "--older-than";

    public static CommandEntry[] Entries =>
    [
        new("image", "Manage images without a registry", CommandTopic.Resource)
        {
            Children =
            [
                new("push", "Send images to the nodes") { Build = BuildPush },
                new("ls", "List pushed images") { Aliases = ["list"], Build = BuildList },
                new("untag", "Remove the tags of pushed images") { Build = BuildUntag },
                new("prune", "Remove unneeded images from the nodes") { Build = BuildPrune },
            ],
        },
    ];

    private static CliCommand BuildPush() => new(
        "image push", "Send images from the local Docker engine or an archive to the nodes.", PushAsync)
    {
        Examples = ["swarmnet image push shop/web:2", "swarmnet image push --input images.tar.gz"],
        Usage = ArgumentSyntax.AtLeast(0, "[IMAGE...]"),
        Flags =
        [
            Flag.Text(Input, "Archive from docker save or an OCI tool, optionally gzipped; - for stdin", "file", "-i"),
            Flag.List(Node, "Push only to this node; other nodes get a copy when a task needs it", "node"),
            Flag.Quiet("Do not show progress"),
        ],
    };

    private static CliCommand BuildList() => new(
        "image ls", "List the images that were pushed to the nodes.", ListAsync)
    {
        Examples = ["swarmnet image ls", "swarmnet image ls --format '{{.Reference}} {{.Hostnames}}'"],
        Flags = [Flag.Format(), Flag.Quiet("Only print references")],
    };

    private static CliCommand BuildUntag() => new(
        "image untag", "Remove the tags of pushed images, so that they are resolved in a registry again.",
        (cli, ct) => BatchRun.EachAsync(cli, image => UntagAsync(cli, image, ct)))
    {
        Examples = ["swarmnet image untag shop/web:2"],
        Names = PushedImageClient.Kind,
    };

    private static CliCommand BuildPrune() => new(
        "image prune", "Remove the pulled and pushed images that no task or kept revision needs.", PruneAsync)
    {
        Examples = ["swarmnet image prune", "swarmnet image prune --force --older-than 24h"],
        Flags =
        [
            Flag.List(Node, "Remove images only from this node", "node"),
            Flag.Text(OlderThan, "Keep images that arrived on a node within this time (default 0s)", "duration"),
            Flag.Switch("--force", "Do not prompt for confirmation", "-f"),
        ],
    };

    private static async Task PushAsync(Invocation cli, CancellationToken ct)
    {
        var tags = cli.Arguments.Select(ImageSource.TagOf).Distinct().ToList();
        var path = cli.Text(Input);
        if (path is "" || (path is null && tags.Count == 0))
            throw CliException.Usage("no image is specified", null, $"Name an image, or an archive with {Input} FILE.");
        await RequireAccessAsync(cli, ct);
        if (path is not null)
            await PushAllAsync(ImageSource.FromArchiveAsync(cli, path, tags, ct));
        else
            foreach (var tag in tags)
                await PushAllAsync(ImageSource.FromEngineAsync(cli, tag, ct));

        async Task PushAllAsync(Task<ImageSource> opening)
        {
            using var source = await opening;
            foreach (var (tag, image) in source.Images)
            {
                var push = new ImagePush(cli, tag, new ImageData(source.Archive, image));
                cli.Out.WriteLine(await push.RunAsync(cli.List(Node), ct));
                await cli.Out.FlushAsync(ct);
            }
        }
    }

    /// <summary>Fails before a long build or export if the cluster would refuse the push.</summary>
    private static async Task RequireAccessAsync(Invocation cli, CancellationToken ct)
    {
        await cli.Api.ListPushedImagesAsync(ct);
        await cli.Api.RequireWritableAsync(ct);
    }

    private static async Task ListAsync(Invocation cli, CancellationToken ct)
    {
        var images = (await cli.Api.ListPushedImagesAsync(ct))
            .OrderBy(image => image.Name, NaturalOrder.Instance).ToList();
        new ListView<PushedImageDto>(Columns(cli.Now)).Write(cli, images, image => $"{image.Name}@{image.Digest}");
    }

    private static Column<PushedImageDto>[] Columns(DateTimeOffset now) =>
    [
        new("Name", "NAME", image => image.Name),
        new("ID", "ID", image => TextFormat.Id(image.Digest.Split(':')[^1], inFull: false)),
        new("Pushed", "PUSHED", image => image.TaggedAt is { } at ? Ages.Ago(at, now) : "(untagged)"),
        new("Size", "SIZE", image => Amounts.OfBytes(image.Size)),
        new("Nodes", "NODES", image => image.Nodes.Count.ToString(CultureInfo.InvariantCulture)),
        new("InUse", "IN USE", image => image.InUse ? "yes" : "no"),
        new("Reference", "REFERENCE", image => $"{image.Name}@{image.Digest}", IsShown: false),
        new("Hostnames", "HOSTNAMES", image => string.Join(',', image.Nodes), IsShown: false),
        new("PushedTime", image => JsonText.Time(image.TaggedAt)),
        new("SizeBytes", image => image.Size),
    ];

    private static async Task UntagAsync(Invocation cli, string image, CancellationToken ct)
    {
        using var api = PushedImageClient.OpenLongRunning(cli);
        var results = await api.UntagImageAsync(ImageSource.TagOf(image), ct);
        var problems = results.Count(node => ImagePush.WriteProblem(cli, node));
        if (problems > 0)
            throw new CliException(
                ExitCode.Failed, $"some nodes still have the tag {image}", null,
                "Repeat the command when they are available, or remove them with swarmnet node rm.");
    }

    private static async Task<int> PruneAsync(Invocation cli, CancellationToken ct)
    {
        var minAge = cli.Parse(OlderThan, DurationSyntax.ParseWithDays) ?? 0;
        if (!cli.IsOn("--force"))
            await Confirmation.PromptAsync(
                cli, "This removes unneeded images, including pushed images that no service uses yet. Continue?", ct);
        using var api = PushedImageClient.OpenLongRunning(cli);
        var results = await api.PruneImagesAsync(cli.List(Node), minAge / 1_000_000_000, ct);
        foreach (var node in results)
        {
            foreach (var image in node.Removed ?? [])
                cli.Out.WriteLine($"{node.Hostname}: removed {image}");
            ImagePush.WriteProblem(cli, node);
        }
        if (results.All(node => node.Removed is null))
            cli.Error.WriteLine("No image was removed.");
        return results.Any(node => node.Error is not null) ? ExitCode.Failed : ExitCode.Ok;
    }
}
