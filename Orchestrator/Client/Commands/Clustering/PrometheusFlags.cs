using System.CommandLine;
using Orchestrator.Client.Contexts;
using Orchestrator.Client.Syntax;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Clustering;

/// <summary>The cluster's server for autoscaling queries.</summary>
internal static class PrometheusFlags
{
    private const string Url = "--prometheus-url";
    private const string Credentials = "--prometheus-credentials";

    public static IEnumerable<Option> Options() =>
    [
        Flag.Text(Url, "Prometheus server for autoscaling queries; an empty value removes it", "url"),
        Flag.Text(Credentials, "File with USER:PASSWORD or a bearer token for the Prometheus server; - reads "
            + "standard input, and an empty value removes them", "file"),
    ];

    public static void Apply(Invocation cli, SwarmSpecDto spec)
    {
        if (cli.Text(Url) is { } url)
            spec.Labels = url.Length > 0
                ? KeyValues.With(spec.Labels, $"{PrometheusLabels.Url}={url}")
                : KeyValues.Without(spec.Labels, [PrometheusLabels.Url]);
        if (cli.Text(Credentials) is not { } path)
            return;
        var credentials = path.Length == 0 ? "" : CredentialFile.ReadText(cli.Context, path, Credentials);
        if (path.Length > 0 && credentials.Length == 0)
            throw CliException.Usage($"{Credentials}: {path} is empty", fix: "Write USER:PASSWORD or a token into it.");
        spec.Labels = KeyValues.With(spec.Labels, $"{PrometheusLabels.Credentials}={credentials}");
    }
}
