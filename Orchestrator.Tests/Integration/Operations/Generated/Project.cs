using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Integration.Operations.Generated;

internal enum Defect { None, Crash, Hang, WorkerCrash, Build, Typo }

/// <summary>One commit of the stack <c>shop</c>: a site with a login, a database, a worker and optional parts.</summary>
internal sealed record Project(Setup Setup, int Version)
{
    /// <summary>The pushed image for services that are not built.</summary>
    public const string Image = "shop/app:1";

    public int Port { get; private init; } = 80;

    public int Replicas { get; private init; } = 2;

    public int StartSeconds { get; private init; }

    /// <summary>The program protects <c>/admin</c> itself, instead of the gateway.</summary>
    public bool HasOwnLogin { get; private init; }

    public bool HasApi { get; private init; }

    public bool HasExport { get; private init; }

    public bool RollsBack { get; private init; }

    /// <summary>The Compose file is in <c>deploy/</c>.</summary>
    public bool IsInSubfolder { get; private init; }

    public int DatabaseVersion { get; private init; }

    public Defect Defect { get; init; }

    /// <summary>The existing volume that the database mounts by name; null for the mount of the setup.</summary>
    public string? ExternalVolume { get; init; }

    public string ComposeFile => $"checkout-{Version}/{(IsInSubfolder ? "deploy/" : "")}compose.yaml";

    /// <summary>A later commit, in which each property has changed with some probability.</summary>
    public Project Edit(int version, Random random)
    {
        return this with
        {
            Version = version,
            Defect = Defect.None,
            Port = Changes() ? 8080 + version : Port,
            Replicas = Changes() ? random.Next(1, 4) : Replicas,
            StartSeconds = Changes() ? random.Next(4, 10) : 0,
            HasOwnLogin = HasOwnLogin ^ Changes(),
            HasApi = HasApi ^ Changes(),
            HasExport = HasExport ^ Changes(),
            RollsBack = RollsBack ^ Changes(),
            IsInSubfolder = IsInSubfolder ^ Changes(),
            DatabaseVersion = Changes() ? version : DatabaseVersion,
        };

        bool Changes() => random.Next(3) == 0;
    }

    public override string ToString() => $"version {Version}: {Services().ToJsonString()}";

    public void CheckOut(string folder)
    {
        var root = Directory.CreateDirectory($"{folder}/checkout-{Version}/deploy").Parent!.FullName;
        foreach (var file in Directory.GetFiles($"{Programs.RepositoryRoot}/Orchestrator.Tests/Testdata/shop"))
            File.Copy(file, $"{root}/{Path.GetFileName(file)}", overwrite: true);
        File.WriteAllText($"{root}/version", $"{Version}");
        if (Defect == Defect.Build)
            File.AppendAllText($"{root}/Dockerfile", "COPY missing /\n");
        var compose = new JsonObject
        {
            ["version"] = "3.8",
            ["services"] = Services(),
            ["secrets"] = JsonNode.Parse("""{"salt": {"external": true}}"""),
            ["configs"] = JsonNode.Parse("""{"motd": {"external": true}}"""),
        };
        if (ExternalVolume is not null)
            compose["volumes"] = JsonNode.Parse($$$"""{"data": {"external": true, "name": "{{{ExternalVolume}}}"}}""");
        else if (!Setup.KeepsDataInProject)
            compose["volumes"] = JsonNode.Parse("""{"data": {}}""");
        File.WriteAllText($"{folder}/{ComposeFile}", compose.ToJsonString());
    }

    private string Root => IsInSubfolder ? ".." : ".";

    private JsonObject Services()
    {
        var services = new JsonObject { ["web"] = Web(), ["db"] = Database() };
        services["worker"] = Program("worker", Defect == Defect.WorkerCrash ? "crash-later" : "");
        if (HasApi)
        {
            services["api"] = Program("web");
            services["api"]!["deploy"] = Deploy(Route($"{Visitors.Shop}/api"));
        }
        if (Setup.Migrates)
            services["migrate"] = Program("migrate");
        if (HasExport)
            services["export"] = JsonNode.Parse($$$"""
                {"image": "{{{Image}}}", "command": "app export", "deploy": {"mode": "replicated-job",
                  "labels": {"swarmnet.schedule": "* * * * *", "swarmnet.schedule.concurrency": "forbid"} }}
                """);
        return services;
    }

    private JsonObject Web()
    {
        var web = Program("web", Defect switch { Defect.Crash => "crash", Defect.Hang => "hang", _ => "" });
        var labels = Route(Visitors.Shop);
        if (HasOwnLogin)
            web["environment"]!["LOGIN"] = "yes";
        else
            labels["swarmnet.domain.option"] = "/admin basic-auth=users";
        web["deploy"] = Deploy(labels);
        web["deploy"]![Defect == Defect.Typo ? "replcias" : "replicas"] = Replicas;
        web["secrets"] = new JsonArray("salt");
        web["configs"] = new JsonArray("motd");
        if (Setup.HasHealthChecks)
            web["healthcheck"] = JsonNode.Parse(
                $$"""{"test": "wget -qO- 127.0.0.1:{{Port}}/ok", "interval": "2s", "start_period": "15s"}""");
        if (Setup.Migrates)
            web["depends_on"] = JsonNode.Parse("""{"migrate": {"condition": "service_completed_successfully"}}""");
        return web;
    }

    private JsonObject Database() => new()
    {
        ["image"] = Image,
        ["command"] = "app db",
        ["environment"] = new JsonObject { ["VERSION"] = $"{DatabaseVersion}" },
        ["volumes"] = new JsonArray(Setup.KeepsDataInProject && ExternalVolume is null ? $"{Root}/data:/data" : "data:/data"),
        ["deploy"] = new JsonObject { ["labels"] = new JsonObject { ["swarmnet.domain"] = Visitors.Database + "=80" } },
    };

    private JsonObject Program(string role, string behaviour = "")
    {
        var environment = new JsonObject { ["PORT"] = $"{Port}", ["START"] = $"{StartSeconds}", ["BEHAVIOUR"] = behaviour };
        var service = new JsonObject { ["command"] = $"app {role}", ["environment"] = environment };
        if (Setup.Builds)
            service["build"] = Root;
        else
            (service["image"], environment["VERSION"]) = (Image, $"{Version}");
        return service;
    }

    private JsonObject Route(string route) => new() { ["swarmnet.domain"] = $"{route}={Port}" };

    private JsonObject Deploy(JsonObject labels) => RollsBack
        ? new() { ["labels"] = labels, ["update_config"] = new JsonObject { ["failure_action"] = "rollback" } }
        : new() { ["labels"] = labels };
}
