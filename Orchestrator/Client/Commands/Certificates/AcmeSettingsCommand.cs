using Orchestrator.Client.Commands.Kubernetes;
using Orchestrator.Client.Contexts;

namespace Orchestrator.Client.Commands.Certificates;

internal static class AcmeSettingsCommand
{
    public static CliCommand Build() => new(
        "certificate settings",
        "Show or change the CA for public domains, and the domains that use DNS-01. Changing the directory also "
        + "removes the root and the external account binding.", RunAsync)
    {
        Examples =
        [
            "swarmnet certificate settings",
            "swarmnet certificate settings --acme-directory staging --acme-email admin@example.com",
            "swarmnet certificate settings --acme-directory https://ca.internal/acme/directory --acme-root root.pem",
            "swarmnet certificate settings --acme-dns-add domain=example.com,provider=route53,secret=dns/route53",
        ],
        Flags =
        [
            Flag.Text("--acme-directory", "Directory URL of the CA, or production or staging for Let's Encrypt", "url"),
            Flag.Text("--acme-email", "Contact address of the ACME account; empty for none", "address"),
            Flag.Text("--acme-root", "CA certificates for the directory's HTTPS; empty for the managers' own", "file"),
            Flag.Text("--acme-eab-key-id", "Key ID for external account binding; empty for none", "id"),
            Flag.Text("--acme-eab-key-file", "File with the key for external account binding (- for standard input)",
                "file"),
            Flag.List("--acme-dns-add", "Order certificates in a domain, including wildcards, by DNS-01 with lego: "
                + DnsDomainSyntax.Usage, "domain"),
            Flag.List("--acme-dns-rm", "Stop using DNS-01 for a domain", "name"),
            Flag.Format("json, or a template like '{{.Directory}}'", "-f"),
        ],
    };

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        if (cli.Text("--acme-root") == "-" && cli.Text("--acme-eab-key-file") == "-")
            throw CliException.Usage("only one of --acme-root and --acme-eab-key-file can read standard input");
        var changes = new AcmeSettingsDto
        {
            Directory = cli.Text("--acme-directory"), Email = cli.Text("--acme-email"),
            Root = CredentialFile.ReadFlag(cli, "--acme-root"),
            EabKeyId = cli.Text("--acme-eab-key-id"), EabKey = CredentialFile.ReadFlag(cli, "--acme-eab-key-file"),
        };
        if (cli.Has("--acme-dns-add") || cli.Has("--acme-dns-rm"))
        {
            changes.DnsAdd = cli.ParseEach("--acme-dns-add", DnsDomainSyntax.Parse);
            changes.DnsRemove = cli.List("--acme-dns-rm");
        }
        if (changes != new AcmeSettingsDto())
            await cli.Api.UpdateAcmeAsync(changes, ct);
        var document = await cli.Api.InspectAcmeAsync(ct);
        if (cli.Has("--acme-dns-add"))
            WriteDnsAdvice(cli, document.Read().Dns ?? []);
        if (cli.Has("--format"))
        {
            InspectRun.Write(cli, document);
            return;
        }
        var (settings, text) = (document.Read(), new PrettyText(cli.Out));
        text.Line("Directory", settings.Directory);
        text.Line("Email", settings.Email);
        text.Line("Root", settings.Root is { Length: > 0 } ? "custom" : null);
        text.Line("EAB key ID", settings.EabKeyId);
        text.Line("Account", settings.Account);
        text.List("DNS-01", [.. (settings.Dns ?? []).Select(DnsDomainSyntax.Format)]);
    }

    private static void WriteDnsAdvice(Invocation cli, IReadOnlyList<DnsDomainDto> domains)
    {
        cli.Error.WriteLine("Install lego on every manager: the leader runs it for each order and renewal.");
        foreach (var domain in domains)
        {
            var owner = domain.Secret.Split('/')[0];
            if (owner == TargetNamespaces.Default || domain.Namespaces.Contains(owner))
                cli.Error.WriteLine($"Warning: anyone who can deploy in namespace {owner} can read the DNS credentials "
                    + $"of {domain.Domain}. Keep them in a namespace of their own, and use secret=NAMESPACE/NAME.");
        }
    }
}
