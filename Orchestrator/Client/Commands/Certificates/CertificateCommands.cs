using System.Globalization;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Certificates;

internal static class CertificateCommands
{
    private const int MaxErrorLength = 60;

    public static CliCommand BuildList() => new("certificate ls", "List the certificates of domains.", ListAsync)
    {
        Examples = ["swarmnet certificate ls"],
        Flags =
        [
            Flag.Format("table, json, or a template like '{{.Host}}'"), Flag.NoTrunc(), Flag.Quiet("Only print hosts"),
        ],
    };

    public static CliCommand BuildInspect() => new(
        "certificate inspect", "Show the certificates of hosts, with the last error and the next attempt.",
        (cli, ct) => InspectRun.ShowAsync(
            cli, host => cli.Api.InspectCertificateAsync(host, ct), certificate => Write(cli, certificate)))
    {
        Examples = ["swarmnet certificate inspect --pretty shop.example.com"],
        Names = CertificateClient.Kind,
        Flags = [.. InspectRun.Flags("{{.NotAfter}}")],
    };

    public static CliCommand BuildRenew() => new(
        "certificate renew",
        "Request new certificates now, or retry failed orders. The command does not wait for the result.",
        (cli, ct) => BatchRun.EchoEachAsync(cli, host => cli.Api.RenewCertificateAsync(host, ct)))
    {
        Examples = ["swarmnet certificate renew shop.example.com"], Names = CertificateClient.Kind,
    };

    public static CliCommand BuildCa() => new(
        "certificate ca", "Print the root certificate of the internal CA, which signs for private domains.",
        async (cli, ct) =>
        {
            cli.Out.WriteLine((await cli.Api.ReadInternalCaAsync(ct)).Certificate);
        })
    {
        Examples = ["swarmnet certificate ca"],
    };

    private static async Task ListAsync(Invocation cli, CancellationToken ct)
    {
        var errorLength = cli.IsOn("--no-trunc") || cli.Text("--format") == "json" ? int.MaxValue : MaxErrorLength;
        new ListView<CertificateDto>(
            [
                new("Host", "HOST", cert => cert.Host),
                new("Source", "SOURCE", cert => cert.Source),
                new("State", "STATE", cert => cert.State),
                new("Issuer", "ISSUER", cert => cert.Issuer ?? "", IsShown: false),
                new("Services", "SERVICES", cert => string.Join(", ", cert.Services), IsShown: false),
                new("Expires", "EXPIRES", cert => Relative(cert.NotAfter, cli.Now)),
                new("NextAttempt", "NEXT RENEWAL",
                    cert => cert.NextAttempt <= cli.Now ? "now" : Relative(cert.NextAttempt, cli.Now)),
                new("Error", "ERROR", cert => TextFormat.Truncate(cert.Error ?? "", errorLength)),
                new("ExpiryTime", cert => JsonText.Time(cert.NotAfter)),
                new("NextAttemptTime", cert => JsonText.Time(cert.NextAttempt)),
            ])
            .Write(cli, await cli.Api.ListCertificatesAsync(ct), cert => cert.Host);
    }

    private static void Write(Invocation cli, CertificateDto certificate)
    {
        var text = new PrettyText(cli.Out);
        text.Line("Host", certificate.Host);
        text.Line("Source", certificate.Source);
        text.Line("State", certificate.State);
        text.List("Services", certificate.Services);
        text.Line("Origin", certificate.Origin);
        text.Line("Issuer", certificate.Issuer);
        text.Line("Serial", certificate.Serial);
        text.Line("Valid from", Absolute(certificate.NotBefore));
        text.Line("Expires", Absolute(certificate.NotAfter));
        text.Line("Next attempt", Absolute(certificate.NextAttempt));
        text.Line("Error", certificate.Error);
    }

    private static string Relative(DateTimeOffset? time, DateTimeOffset now) => time switch
    {
        null => "",
        { } at when at > now => $"in {Ages.Describe(at - now).ToLowerInvariant()}",
        { } at => Ages.Ago(at, now),
    };

    private static string? Absolute(DateTimeOffset? time) => time?.ToString("u", CultureInfo.InvariantCulture);
}
