using Orchestrator.Control.Certificates;
using Orchestrator.Core.Primitives.Linux;
using Orchestrator.Core.Security;

namespace Orchestrator.Manager.Leader.Certificates.Lego;

/// <summary>Runs one DNS-01 order through the lego program, with the cluster's ACME account.</summary>
internal sealed class LegoOrder(
    CertificateContext context, AcmeSettings settings, DnsDomain domain, DnsCredentials credentials)
{
    /// <summary>Some providers take a quarter of an hour to publish a record.</summary>
    public static readonly TimeSpan TimeLimit = TimeSpan.FromMinutes(30);

    private static readonly TimeSpan ExitLimit = TimeSpan.FromSeconds(5);

    /// <param name="account">must be registered</param>
    /// <param name="request">the signing request as PEM, so lego never has the certificate's key</param>
    /// <returns>the chain as PEM</returns>
    /// <exception cref="AcmeException">lego failed; the message has no credentials</exception>
    public async Task<string> CompleteAsync(AcmeAccount account, string request, CancellationToken ct)
    {
        using var folder = new LegoFolder();
        using var key = PemText.ReadKey(account.PrivateKey, "the ACME account's key");
        folder.WriteAccount(account);
        string[] flags =
        [
            $"--server={settings.DirectoryUrl}", $"--email={LegoFolder.AccountName}", $"--path={folder.Root}",
            $"--csr={folder.Write("request.pem", request)}", $"--dns={domain.Provider}",
            .. domain.Resolvers.Select(resolver => $"--dns.resolvers={resolver}"),
        ];
        var isVersion5 = LegoOutput.Version5.IsMatch(await RunAsync(folder, ["--version"], "", ct));
        // If the CA requires a binding, lego 4 demands --eab even for an account that is registered.
        await RunAsync(
            folder, isVersion5 ? ["run", .. flags] : [.. flags, "--eab", "run"], key.ExportECPrivateKeyPem(), ct);
        return folder.ReadChain();
    }

    private async Task<string> RunAsync(LegoFolder folder, string[] arguments, string input, CancellationToken ct)
    {
        var start = HostProgram.StartInfo([context.LegoProgram, .. arguments]);
        foreach (var (name, value) in credentials.Variables)
            start.Environment[name] = value;
        start.Environment["PATH"] = $"{Environment.GetEnvironmentVariable("PATH")}:{ChildProcess.DefaultPath}";
        start.Environment["HOME"] = start.WorkingDirectory = folder.Root;
        if (settings.Roots.Length > 0)
            start.Environment["LEGO_CA_CERTIFICATES"] = folder.Write("roots.pem", settings.Roots);
        using var process = HostProgram.Start(
            start, reason => new AcmeException($"cannot start lego: {reason}") { IsTransient = true });
        try
        {
            var result = await process.CaptureAsync(input, TimeLimit, context.Time, ct)
                ?? throw new OperationCanceledException();
            return process.ExitCode == 0
                ? result.Output
                : throw LegoOutput.FailureOf(result, credentials, Environment.MachineName, context.Now);
        }
        finally
        {
            // A killed lego must be gone before its folder is removed and the next one starts.
            using var limit = new CancellationTokenSource(ExitLimit, context.Time);
            await process.WaitForExitAsync(limit.Token);
        }
    }
}
