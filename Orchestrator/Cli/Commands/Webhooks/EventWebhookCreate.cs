using System.Text;
using Orchestrator.Api.Contracts;

namespace Orchestrator.Cli.Commands.Webhooks;

internal static class EventWebhookCreate
{
    public static CliCommand Build() => new(
        "webhook create", "Create a webhook that receives cluster events.", RunAsync)
    {
        Examples =
        [
            "swarmnet webhook create --url https://HOST/PATH --event task.failed --event 'service.*' alarm",
            "swarmnet webhook create --url https://HOST/PATH --event '*' --filter service=web web-news",
        ],
        Usage = "NAME",
        MinArguments = 1,
        MaxArguments = 1,
        Flags =
        [
            Flag.Text("--url", "URL that each event is posted to", "url"),
            Flag.List("--event", "Events to send: task.failed, service.*, or * for all; can be repeated", "event"),
            Flag.Filter("type, event, service, node, task, network, secret, config, label"),
            Flag.Text("--secret-file", "File with the secret used to sign requests (default: generated)", "file"),
            Flag.Switch("--allow-local", "Allow a URL that points to the manager itself or a link-local address"),
        ],
    };

    private static async Task<int> RunAsync(Invocation run, CancellationToken ct)
    {
        if (run.Text("--url") is not { Length: > 0 } url)
            throw CliException.Usage("--url is required", "in \"swarmnet webhook create\"");
        var request = new HookSpecDto
        {
            Name = run.Arguments[0],
            Url = url,
            Events = run.List("--event"),
            Filters = [.. run.Filters().Select(filter => $"{filter.Key}={filter.Value}")],
            Secret = run.Text("--secret-file") is { } file ? Read(run, file) : null,
            AllowLocal = run.IsOn("--allow-local"),
        };
        var answer = await run.Api.CreateEventWebhookAsync(request, ct);
        if (answer.Secret is null)
        {
            run.Out.WriteLine(answer.Id);
            return ExitCode.Ok;
        }
        run.Error.WriteLine("The receiver uses this secret to verify request signatures. It is shown only once:");
        await run.Error.FlushAsync(ct);
        run.Out.WriteLine(answer.Secret);
        return ExitCode.Ok;
    }

    private static string Read(Invocation run, string file)
    {
        try
        {
            return Encoding.UTF8.GetString(run.Context.ReadFile(file)).Trim();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw CliException.Usage($"cannot read the file: {e.Message}", $"in --secret-file {file}");
        }
    }
}
