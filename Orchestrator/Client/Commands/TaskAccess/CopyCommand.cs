using Orchestrator.Client.Commands.Tasks;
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
        Usage = "SOURCE DESTINATION",
        MinArguments = 2,
        MaxArguments = 2,
        Flags =
        [
            Flag.Switch("--archive", "Keep the user and group IDs of the source", "-a"),
            Flag.Switch("--follow-link", "Copy the target if the source is a symbolic link", "-L"),
            ContainerFlag.Create(),
        ],
    };

    private static async Task<int> RunAsync(Invocation run, CancellationToken ct)
    {
        await ((Split(run.Arguments[0]), Split(run.Arguments[1])) switch
        {
            ((_, ""), _) or (_, (_, "")) => throw CliException.Usage("a path must not be empty"),
            (({ } task, var source), (null, var destination)) => DownloadAsync(run, task, source, destination, ct),
            ((null, var source), ({ } task, var destination)) => UploadAsync(run, source, task, destination, ct),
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
        Invocation run, string task, string source, string destination, CancellationToken ct)
    {
        if (destination == StandardStream && run.Context.OutIsTerminal)
            throw CliException.Usage("refusing to write a tar archive to a terminal", null, "Redirect the output.");
        var request = new DownloadRequestDto { Path = source, FollowLink = run.IsOn("--follow-link") };
        var target = await ContainerFlag.AddressAsync(run, task, ct);
        await using var client = await TaskAccessClient.DownloadAsync(run.Api, target, request, ct);
        await DedicatedThread.RunAsync(() =>
        {
            using var archive = new ChannelStream(client.Channel, line => Warn(run, line), ct);
            using var output = new DescriptorStream(1);
            if (destination == StandardStream)
                archive.CopyTo(output);
            else if (!OperatingSystem.IsLinux())
                throw CliException.Usage(
                    "cp unpacks files only on Linux", null, "Write a tar archive: swarmnet cp TASK:PATH - | tar x");
            else
                new ArchiveUnpacker(run.IsOn("--archive"), line => Warn(run, line))
                    .ExtractCopy(archive, CopyPlan.NameOf(source), Path.Combine(run.Context.Folder, destination));
            client.ReadToExit(frame => Warn(run, frame.Text), ct);
        });
    }

    private static async Task UploadAsync(
        Invocation run, string source, string task, string destination, CancellationToken ct)
    {
        var request = new UploadRequestDto { Path = destination, KeepOwners = run.IsOn("--archive") };
        if (request.KeepOwners && source != StandardStream && !OperatingSystem.IsLinux())
            throw CliException.Usage(
                "cp reads the owners of files only on Linux", null,
                "Send a tar archive: tar c PATH | swarmnet cp --archive - TASK:DIRECTORY");
        var packer = source == StandardStream ? null : new ArchivePacker(
            Path.Combine(run.Context.Folder, source), run.IsOn("--follow-link")) { KeepsOwners = request.KeepOwners };
        if (packer is not null)
            (request.SourceName, request.SourceIsDirectory) = (CopyPlan.NameOf(source), packer.IsDirectory);
        var target = await ContainerFlag.AddressAsync(run, task, ct);
        await using var client = await TaskAccessClient.UploadAsync(run.Api, target, request, ct);
        var result = DedicatedThread.RunAsync(() => client.ReadToExit(frame => Warn(run, frame.Text), ct));
        // A blocked read of standard input cannot be cancelled. Its thread ends with the process.
        var sending = DedicatedThread.RunAsync(() =>
        {
            using var archive = new ChannelStream(client.Channel, _ => { }, ct);
            using var input = new DescriptorStream(0);
            if (packer is null)
                archive.SendAll(input);
            else
                packer.Write(archive, client.RootName, line => Warn(run, line));
            archive.Complete();
        });
        // When the node has ended the channel, its result explains why sending failed.
        if (await Task.WhenAny(sending, result) == sending && !client.Channel.Ended.IsCancellationRequested)
            await sending;
        await result;
    }

    private static void Warn(Invocation run, string line) =>
        run.Error.WriteLine($"Warning: {TaskAccessCommands.Printable(line)}");
}
