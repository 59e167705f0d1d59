using Orchestrator.Client.Commands.Tasks;
using Orchestrator.Client.Rendering;
using Orchestrator.Core.Primitives.Archives;
using Orchestrator.Core.Primitives.Tunnels;

namespace Orchestrator.Client.Commands.TaskAccess;

internal static class CopyCommand
{
    private const string StandardStream = "-";

    public static CliCommand Build() => new(
        "cp", "Copy a file or directory between this host and a running task. Write the task's side as TASK:PATH, and "
        + "- for a tar archive on standard input or output.", TaskAccessCommands.InOwnProcess(RunAsync))
    {
        Examples =
        [
            "swarmnet cp web.2:/var/log/nginx ./logs", "swarmnet cp ./site/. web:/usr/share/nginx/html",
            "swarmnet cp db:/backup - | gzip > backup.tar.gz",
        ],
        Usage = ArgumentSyntax.Exactly(2, "SOURCE DESTINATION"),
        Flags =
        [
            Flag.Switch("--archive", "Keep the user and group IDs of the source", "-a"),
            Flag.Switch("--follow-link", "Copy the target if the source is a symbolic link", "-L"),
            ContainerFlag.Create(),
        ],
    };

    private static async Task<int> RunAsync(Invocation cli, CancellationToken ct)
    {
        await ((Split(cli.Arguments[0]), Split(cli.Arguments[1])) switch
        {
            ((_, ""), _) or (_, (_, "")) => throw CliException.Usage("a path must not be empty"),
            (({ } task, var source), (null, var destination)) => DownloadAsync(cli, task, source, destination, ct),
            ((null, var source), ({ } task, var destination)) => UploadAsync(cli, source, task, destination, ct),
            _ => throw CliException.Usage(
                "exactly one of the source and the destination must be TASK:PATH", null,
                "Start a local path that contains a colon with ./ or /."),
        });
        return ExitCode.Ok;
    }

    private static (string? Task, string Path) Split(string argument) =>
        argument is not ['/' or '.', ..] && argument.Split(':', 2) is [var task, var path]
        && !task.Contains('/', StringComparison.Ordinal)
            ? (task, path)
            : (null, argument);

    private static async Task DownloadAsync(
        Invocation cli, string task, string source, string destination, CancellationToken ct)
    {
        if (destination == StandardStream && cli.Context.OutIsTerminal)
            throw CliException.Usage("refusing to write a tar archive to a terminal", null, "Redirect the output.");
        var request = new DownloadRequestDto { Path = source, FollowLink = cli.IsOn("--follow-link") };
        var target = ContainerFlag.AddressOf(cli, task);
        await using var client = await TaskAccessClient.DownloadAsync(cli.Api, target, request, ct);
        await DedicatedThread.RunAsync(() =>
        {
            using var archive = new ChannelStream(client.Channel, line => Warn(cli, line), ct);
            using var output = new DescriptorStream(1);
            if (destination == StandardStream)
                archive.CopyTo(output);
            else if (!OperatingSystem.IsLinux())
                throw CliException.Usage(
                    "cp unpacks files only on Linux", null, "Write a tar archive: swarmnet cp TASK:PATH - | tar x");
            else
                new ArchiveUnpacker(cli.IsOn("--archive"), line => Warn(cli, line))
                    .ExtractCopy(archive, CopyPlan.NameOf(source), Path.Combine(cli.Context.Folder, destination));
            client.ReadToExit(frame => Warn(cli, frame.Text), ct);
        });
    }

    private static async Task UploadAsync(
        Invocation cli, string source, string task, string destination, CancellationToken ct)
    {
        var request = new UploadRequestDto { Path = destination, KeepOwners = cli.IsOn("--archive") };
        if (request.KeepOwners && source != StandardStream && !OperatingSystem.IsLinux())
            throw CliException.Usage(
                "cp reads the owners of files only on Linux", null,
                "Send a tar archive: tar c PATH | swarmnet cp --archive - TASK:DIRECTORY");
        var packer = source == StandardStream ? null : new ArchivePacker(
            Path.Combine(cli.Context.Folder, source), cli.IsOn("--follow-link")) { KeepsOwners = request.KeepOwners };
        if (packer is not null)
            (request.SourceName, request.SourceIsDirectory) = (CopyPlan.NameOf(source), packer.IsDirectory);
        var target = ContainerFlag.AddressOf(cli, task);
        await using var client = await TaskAccessClient.UploadAsync(cli.Api, target, request, ct);
        var result = DedicatedThread.RunAsync(() => client.ReadToExit(frame => Warn(cli, frame.Text), ct));
        // A blocked read of standard input cannot be cancelled. Its thread ends with the process.
        var sending = DedicatedThread.RunAsync(() =>
        {
            using var archive = new ChannelStream(client.Channel, _ => { }, ct);
            using var input = new DescriptorStream(0);
            if (packer is null)
                archive.SendAll(input);
            else
                packer.Write(archive, client.RootName, line => Warn(cli, line));
            archive.Complete();
        });
        // When the node has ended the channel, its result explains why sending failed.
        if (await Task.WhenAny(sending, result) == sending && !client.Channel.Ended.IsCancellationRequested)
            await sending;
        await result;
    }

    private static void Warn(Invocation cli, string line) =>
        cli.Error.WriteLine($"Warning: {TerminalText.EscapeLine(line.TrimEnd('\n'))}");
}
