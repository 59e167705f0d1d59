namespace Orchestrator.Client.Commands.Secrets;

internal static class TaskFileCreate
{
    private const string Input = "-";

    /// <param name="kind">secrets or configs</param>
    public static CliCommand Build(ArgumentKind kind)
    {
        var noun = kind.Name;
        return new($"{noun} create", $"Create a {noun} from a file or stdin.", (run, ct) => RunAsync(run, kind, ct))
        {
            Examples =
            [
                $"swarmnet {noun} create my_{noun} ./file.txt",
                $"printf '%s' \"$VALUE\" | swarmnet {noun} create --label team=a my_{noun} -",
            ],
            Usage = kind == TaskFileClient.Secret ? "SECRET [FILE|-]" : "CONFIG FILE|-",
            MinArguments = kind == TaskFileClient.Secret ? 1 : 2,
            MaxArguments = 2,
            Flags =
            [
                Flag.List("--label", "Label, key=value", alias: "-l"),
                Flag.Text("--template-driver", "golang: expand templates such as {{.Service.Name}}", "driver"),
                .. DriverFlags.Of(kind),
            ],
        };
    }

    private static async Task<int> RunAsync(Invocation run, ArgumentKind kind, CancellationToken ct)
    {
        var plugin = DriverFlags.Read(run, kind);
        var request = new TaskFileSpecDto
        {
            Name = run.Arguments[0],
            Labels = run.Map("--label"),
            Driver = plugin,
            Templating = run.Text("--template-driver") is { } driver ? new() { Name = driver } : null,
        };
        if (plugin is null)
            request.Data = await ReadAsync(run, kind.Name, run.Arguments[1], ct);
        run.Out.WriteLine((await run.Api.CreateFileAsync(kind, request, ct)).Id);
        return ExitCode.Ok;
    }

    /// <param name="noun">secret or config</param>
    public static async Task<byte[]> ReadAsync(Invocation run, string noun, string path, CancellationToken ct)
    {
        var data = await ReadAsync(run, path, ct);
        var limit = noun == TaskFileClient.Secret.Name ? TaskFileSpecDto.SecretBytes : TaskFileSpecDto.ConfigBytes;
        // For very large data, the daemon would close the connection before it could send this error.
        return data.Length < limit ? data : throw new CliException(
            ExitCode.Failed, $"{noun} data must be larger than 0 and less than {limit} bytes",
            $"in {path}: {data.Length} bytes");
    }

    private static async Task<byte[]> ReadAsync(Invocation run, string path, CancellationToken ct)
    {
        try
        {
            if (path != Input)
                return run.Context.ReadFile(path);
            await using var input = run.Context.OpenInput();
            using var data = new MemoryStream();
            await input.CopyToAsync(data, ct);
            return data.ToArray();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw CliException.Usage($"cannot read the file: {e.Message}", $"in {path}");
        }
    }
}
