namespace Orchestrator.Client.Commands.Secrets;

internal static class SecretOrConfigCreate
{
    public static CliCommand Build(ArgumentKind kind)
    {
        var noun = kind.Name;
        return new($"{noun} create", $"Create a {noun} from a file or stdin.", (cli, ct) => RunAsync(cli, kind, ct))
        {
            Examples =
            [
                $"swarmnet {noun} create my_{noun} ./file.txt",
                $"printf '%s' \"$VALUE\" | swarmnet {noun} create --label team=a my_{noun} -",
            ],
            Usage = UsageOf(kind),
            Flags =
            [
                Flag.List("--label", "Label, key=value", alias: "-l"),
                Flag.Text("--template-driver", "golang: expand templates such as {{.Service.Name}}", "driver"),
                .. DriverFlags.Of(kind),
            ],
        };
    }

    public static ArgumentSyntax UsageOf(ArgumentKind kind) => kind == SecretOrConfigClient.Secret
        ? new("SECRET [FILE|-]", Min: 1, Max: 2)
        : ArgumentSyntax.Exactly(2, "CONFIG FILE|-");

    private static async Task RunAsync(Invocation cli, ArgumentKind kind, CancellationToken ct)
    {
        var plugin = DriverFlags.Read(cli, kind);
        var request = new TaskFileSpecDto
        {
            Name = cli.Arguments[0],
            Labels = cli.Map("--label"),
            Driver = plugin,
            Templating = cli.Text("--template-driver") is { } driver ? new() { Name = driver } : null,
        };
        if (plugin is null)
            request.Data = await ReadAsync(cli, kind.Name, cli.Arguments[1], ct);
        cli.Out.WriteLine((await cli.Api.CreateFileAsync(kind, request, ct)).Id);
    }

    public static async Task<byte[]> ReadAsync(Invocation cli, string noun, string path, CancellationToken ct)
    {
        var data = await ReadAsync(cli, path, ct);
        var limit = noun == SecretOrConfigClient.Secret.Name
            ? TaskFileSpecDto.SecretBytes : TaskFileSpecDto.ConfigBytes;
        // For very large data, the daemon would close the connection before it could send this error.
        return data.Length < limit ? data : throw new CliException(
            ExitCode.Failed, $"{noun} data must be larger than 0 and less than {limit} bytes",
            $"in {path}: {data.Length} bytes");
    }

    private static async Task<byte[]> ReadAsync(Invocation cli, string path, CancellationToken ct)
    {
        try
        {
            if (path != "-")
                return cli.Context.ReadFile(path);
            await using var input = cli.Context.OpenInput();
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
