using System.Text.Json.Nodes;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Info;

internal static class VersionCommand
{
    public static CliCommand Build() => new("version", "Show the client and daemon versions.", RunAsync)
    {
        Examples = ["swarmnet version", "swarmnet version --format '{{.Server.Version}}'"],
        Flags = [Flag.Format("json, or a template like '{{.Client.Version}}'", "-f")],
    };

    public static string ClientVersion { get; } =
        typeof(VersionCommand).Assembly.GetName().Version?.ToString(3) ?? "unknown";

    private static async Task<int> RunAsync(Invocation cli, CancellationToken ct)
    {
        var format = cli.Text("--format");
        if (string.IsNullOrEmpty(format))
            cli.Out.WriteLine($"Client: swarmnet {ClientVersion}");
        try
        {
            Write(cli, await cli.Api.GetVersionAsync(ct), format);
            return ExitCode.Ok;
        }
        catch (CliException e) when (e.ExitCode == ExitCode.Unreachable && string.IsNullOrEmpty(format))
        {
            await cli.Out.FlushAsync(ct);
            e.WriteTo(cli.Error);
            return e.ExitCode;
        }
    }

    private static void Write(Invocation cli, EngineVersionDto server, string? format)
    {
        if (string.IsNullOrEmpty(format))
        {
            cli.Out.WriteLine(
                $"Server: {server.Platform.Name} {server.Version} "
                + $"(API {server.ApiVersion}, {server.Os}/{server.Arch})");
            return;
        }
        var json = new JsonObject
        {
            ["Client"] = new JsonObject { ["Version"] = ClientVersion },
            ["Server"] = new JsonObject
            {
                ["Version"] = server.Version, ["ApiVersion"] = server.ApiVersion,
                ["MinAPIVersion"] = server.MinApiVersion,
                ["Os"] = server.Os, ["Arch"] = server.Arch, ["Name"] = server.Platform.Name,
            },
        };
        SingleView.Write(cli.Out, json, TemplateSchema.Open, format);
    }
}
