using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Integration.Operations;

/// <summary>WordPress and its client. Each write is an upload: a row in MariaDB and a file in ./uploads.</summary>
internal sealed class Blog(Site site) : IDisposable
{
    public const string Volume = "blog_tables";

    /// <summary>Always a new release, because unchanged files do not resume an update that a fault paused.</summary>
    public const string Deploy = "RELEASE=$(date +%s) swarmnet stack deploy -q -c blog.yaml blog";

    private const string Media = "/?rest_route=/wp/v2/media&_fields=slug";
    private const int PageSize = 100;

    private const string Installer = """
        <?php
        define('WP_INSTALLING', true);
        function wp_new_blog_notification() {}
        require 'wp-load.php';
        require 'wp-admin/includes/upgrade.php';
        wp_install('Blog', 'admin', 'admin@blog.test', false);
        update_option('uploads_use_yearmonth_folders', 0);
        echo WP_Application_Passwords::create_new_application_password(1, ['name' => uniqid()])[0];
        """;

    /// <summary>One for the gateway of each host.</summary>
    private HttpClient[] _clients = [];

    public WriteLedger Ledger { get; } = new();

    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(8);

    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(3);

    public async Task InstallAsync(string deploy = Deploy, int host = Site.ProjectHost)
    {
        await File.WriteAllTextAsync($"{site.Lab.ProjectOf(Site.ProjectHost)}/install.php", Installer);
        await site.EnsureAsync(deploy, host);
        var password = await site.ReadAsync("swarmnet exec -i blog_wordpress php8.4 <install.php");
        var authority = string.Join('\n', await site.ReadAsync("swarmnet certificate ca"));
        _clients = [.. Site.Hosts.Select(host => CreateClient(host, authority, password[0]))];
    }

    public async Task WriteAsync(int number)
    {
        using var file = new StringContent($"upload {number}", new MediaTypeHeaderValue("text/plain"));
        file.Headers.ContentDisposition = new("attachment") { FileName = $"w{number}.txt" };
        using var response = await _clients[number % _clients.Length].PostAsync(Media, file);
        if (response.StatusCode != HttpStatusCode.Created)
            throw new HttpRequestException($"{response.StatusCode} {response.Headers.Location}");
    }

    public async Task DeleteAsync(int number)
    {
        var rows = await _clients[0].GetStringAsync($"{Media},id&orderby=id&order=asc&per_page={PageSize}");
        foreach (var row in JsonNode.Parse(rows)!.AsArray().Where(row => NumberOf(row) == number))
        {
            using var response = await _clients[0].DeleteAsync($"/?rest_route=/wp/v2/media/{row!["id"]}&force=true");
            response.EnsureSuccessStatusCode();
        }
    }

    public async Task VerifyAsync()
    {
        await Ledger.WaitForWriteAsync("WordPress");
        var required = Ledger.Required;
        var rows = await Site.PollAsync("the media library", ReadRowsAsync, _ => true);
        WriteLedger.RequireNone(required.Except(rows), "acknowledged rows that MariaDB lacks");
        WriteLedger.RequireNone(Ledger.Discarded.Intersect(rows), "rows that are newer than the restored backup");

        var (files, missing) = (Ledger.Acknowledged, new List<int>());
        foreach (var number in files)
            if (!await Site.PollAsync($"upload {number}", () => HasFileAsync(number), _ => true))
                missing.Add(number);
        WriteLedger.RequireNone(missing, "acknowledged uploads that WordPress does not serve");
        site.Transcript.Add($"found all {required.Count} rows and {files.Count} uploads");
    }

    public void Dispose()
    {
        foreach (var client in _clients)
            client.Dispose();
    }

    private static int NumberOf(JsonNode? row) => int.Parse(((string)row!["slug"]!).Split('-')[0][1..], null);

    private async Task<List<int>> ReadRowsAsync()
    {
        var rows = new List<int>();
        while (true)
        {
            var query = $"{Media}&orderby=id&order=asc&per_page={PageSize}&offset={rows.Count}";
            var page = JsonNode.Parse(await _clients[0].GetStringAsync(query))!.AsArray();
            rows.AddRange(page.Select(NumberOf));
            if (page.Count < PageSize)
                return rows;
        }
    }

    private async Task<bool> HasFileAsync(int number)
    {
        using var response = await _clients[number % _clients.Length].GetAsync($"/wp-content/uploads/w{number}.txt");
        if (response.StatusCode >= HttpStatusCode.InternalServerError)
            throw new HttpRequestException($"{response.StatusCode}");
        return await response.Content.ReadAsStringAsync() == $"upload {number}";
    }

    private HttpClient CreateClient(int host, string authority, string password)
    {
        var trust = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck,
        };
        trust.CustomTrustStore.ImportFromPem(authority);
        var credentials = Convert.ToBase64String(Encoding.ASCII.GetBytes($"admin:{password}"));
        return new HttpClient(new SocketsHttpHandler
        {
            UseProxy = false,
            AllowAutoRedirect = false,
            ConnectTimeout = ConnectTimeout,
            SslOptions = { CertificateChainPolicy = trust },
            ConnectCallback = (_, ct) => ConnectAsync(host, ct),
        })
        {
            BaseAddress = new Uri("https://blog.test"),
            Timeout = Timeout,
            DefaultRequestHeaders = { Authorization = new("Basic", credentials) },
        };
    }

    private async ValueTask<Stream> ConnectAsync(int host, CancellationToken ct)
    {
        var socket = site.Lab.Client.Tcp();
        try
        {
            await socket.ConnectAsync(IPAddress.Parse(site.Lab.Address(host)), 443, ct);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
