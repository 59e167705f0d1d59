using System.Globalization;
using Orchestrator.Tests.Integration.Backups;

namespace Orchestrator.Tests.Integration.Stacks;

/// <summary>Runs the commands of "Rotate a PostgreSQL password" on the stack of "Deploy a stack", under requests.</summary>
[Category("Lab"), Category("Long")]
[NonParallelizable]
internal sealed class PasswordGuideTests : ManualTests
{
    private const string Guide = "../deploy/postgres-password.md";
    private const string Psql = "swarmnet exec shop_db psql -U postgres -At";
    private const string DatabaseTasks = "swarmnet service ps -q shop_db";

    /// <summary>Each request logs in again, so it fails as soon as its task's password is revoked.</summary>
    private const string Application = """
        cat >order <<'END'
        #!/bin/sh
        [ -n "$DATABASE_URL" ] || export PGPASSWORD=$(cat /run/secrets/password)
        psql -qw "${DATABASE_URL:-postgres://postgres@db/shop}" -c 'INSERT INTO orders VALUES (session_user)' >&2 ||
          printf 'Status: 500 Failed\r\n'
        printf 'Content-Type: text/plain\r\n\r\n'
        END
        chmod +x order
        cat >Dockerfile <<'END'
        FROM postgres:17
        COPY order /site/cgi-bin/order
        CMD trap exit INT; httpd -f -p 3000 -h /site & wait
        END
        head -c 18 /dev/urandom | base64 >password
        """;

    /// <summary>The gateway does not repeat a POST that a task has received.</summary>
    private string Client => $$"""
        (until [ -e stop ]; do
          curl --noproxy '*' -skm 60 -o /dev/null -w '%{http_code}\n' -d '' --resolve shop.example.com:443:{{Lab.Address(1)}} \
            https://shop.example.com/cgi-bin/order || true
          sleep 0.2
        done; touch stopped) >responses 2>&1 </dev/null &
        """;

    [Test]
    public async Task No_request_fails_and_only_the_newest_password_works([Values("postgres", "app")] string owner)
    {
        await StartClusterAsync(hosts: 1);
        await LoadImagesAsync("images");
        var compose = FirstYamlOf("../deploy/stacks.md");
        await File.WriteAllTextAsync($"{Lab.ProjectOf(1)}/compose.yaml", compose);
        await RunAsync($"{Application.Replace("postgres@", $"{owner}@")}\nswarmnet stack deploy --build shop");
        // The lab's image ignores POSTGRES_DB.
        await RunAsync($"""
            {Psql} -c "CREATE ROLE app LOGIN PASSWORD '$(cat password)'" -c 'CREATE DATABASE shop OWNER {owner}'
            {Psql} shop -c 'SET ROLE {owner}; CREATE TABLE orders (login text)'
            """);
        var databaseTasks = await RunAsync(DatabaseTasks);
        await RunAsync(Client);
        await AwaitOrdersAsync(owner);

        var setup = BlocksOf(Guide, "Rotate a PostgreSQL password")[0].Replace("owner=postgres", $"owner={owner}");
        var shell = setup[..setup.IndexOf("for role", StringComparison.Ordinal)];
        var (secret, lines) = (BlocksOf(Guide, "Give the application its own secret"), FirstYamlOf(Guide).Split('\n'));
        await RunAsync(setup);
        await RunAsync(shell + secret[0]);
        await File.WriteAllTextAsync(
            $"{Lab.ProjectOf(1)}/compose.yaml",
            $"{compose.Replace("    secrets: [password]\n    depends_on", $"{lines[2]}\n    depends_on")}{lines[4]}\n");
        await RunAsync(shell + secret[1]);
        await AwaitOrdersAsync("shop_a");
        await RequireRefusalAsync($"PGPASSWORD=$(cat password) psql -w postgres://{owner}@db/shop");

        var steps = BlocksOf(Guide, "Rotate");
        foreach (var (old, next) in ((string, string)[])[("shop_a", "shop_b"), ("shop_b", "shop_a")])
        {
            var url = await RunAsync("swarmnet exec shop_web sh -c 'echo $DATABASE_URL'");
            await RunAsync(shell + steps[0].Replace("old=shop_a new=shop_b", $"old={old} new={next}"));
            await AwaitAsync(steps[1], @"\AVERSION.*\n\d+ \*.* 2 +shop_web(\n.* 0 *)+\n?\z");
            await RunAsync($"{shell}old={old}; {steps[2]}");
            Assert.That(await RunAsync(shell + steps[3]), Does.Contain(next).And.Not.Contain(old));
            await AwaitOrdersAsync(next);
            await RequireRefusalAsync($"psql -w {url}");
        }

        await RunAsync("touch stop");
        await AwaitAsync("ls", "stopped");
        var responses = (await TryAsync("cat responses")).Succeeded().Split('\n');
        Assert.That(responses, Is.All.EqualTo("200"));
        Assert.That(await CountAsync("true"), Is.EqualTo(responses.Length));
        Assert.That(await RunAsync(DatabaseTasks), Is.EqualTo(databaseTasks), "the database was not restarted");
    }

    private async Task RequireRefusalAsync(string login) => Assert.That(
        (await TryAsync($"swarmnet exec shop_web env {login} -c ''")).Errors, Does.Contain("password authentication failed"));

    private async Task AwaitOrdersAsync(string role)
    {
        var before = await CountAsync($"login = '{role}'");
        await Eventually.Get($"further orders as {role}", () => CountAsync($"login = '{role}'"), count => count >= before + 5);
    }

    private async Task<int> CountAsync(string condition) => int.Parse(
        await RunAsync($"{Psql} shop -c \"SELECT count(*) FROM orders WHERE {condition}\""), CultureInfo.InvariantCulture);
}
