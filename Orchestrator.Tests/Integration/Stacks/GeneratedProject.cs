namespace Orchestrator.Tests.Integration.Stacks;

/// <summary>A Compose project with a random mix of the features that change how its files are read.</summary>
internal sealed class GeneratedProject
{
    /// <summary>For each key of a service, values in its different syntaxes.</summary>
    private static readonly (string Key, string[] Values)[] Settings =
    [
        ("image", ["app:2", "\"app:${TAG:-dev}\"", "\"${REGISTRY:-local}/app:v${TAG}\""]),
        ("command", ["[serve, \"$MODE\"]", "serve --name 'a b' \"c\"", "\"sh -c 'echo $$HOME'\"", "[]"]),
        ("entrypoint", ["[/init]", "/init --wait"]),
        ("environment", [
            "[A=1, TAG, UNSET, \"C=x=y\"]", "{A: 2, B: \"${MODE:+on}\", TAG: , D: true, E: 1.5}", "{E: 1.50, H: 010, I: True, J: 1e3}", "[\"A=\"]",
            "{B: \"${UNSET:-${TAG:-none}}\", P: \"${COMPOSE_PROJECT_NAME}\", Q: \"$QUOTED\", R: \"${EMPTY-x}${EMPTY:-y}\"}",
        ]),
        ("env_file", ["app.env", "[app.env, more.env]", "[{path: missing.env, required: false}, more.env]"]),
        ("labels", ["[a=1, b]", "{a: 2, c: \"$TAG\"}"]),
        ("ports", [
            "[\"80\"]", "[\"80:80\"]", "[\"80:81\", \"53:53/udp\"]", "[\"${PORT:-90}:80\"]", "[\"70-71:70-71\"]",
            "[{target: 80, published: \"80\", protocol: tcp}]",
        ]),
        ("volumes", [
            "[data:/data]", "[./files:/data:ro]", "[../up:/up, /cache]", "[~/home:/home]", "[\"./$TAG:/tag\", /srv/a:/up]",
            "[{type: bind, source: ./long, target: /data}]", "[{type: volume, source: data, target: /v, read_only: true}]",
        ]),
        ("networks", ["[front]", "[front, back]", "{back: {aliases: [one]}}", "{back: {aliases: [two]}, default: }"]),
        ("secrets", ["[key]", "[{source: key, target: other}]", "[{source: token, target: /run/secrets/key}]"]),
        ("configs", ["[site]", "[{source: site, target: /etc/site}]"]),
        ("healthcheck", ["{test: [CMD, ok], interval: 5s}", "{test: ok || exit 1}", "{retries: \"${PORT:-3}\"}", "{disable: true}"]),
        ("deploy", ["{replicas: 2}", "{labels: [a=1], resources: {limits: {memory: 64m}}}", "{labels: {b: 2}, replicas: \"${PORT:-1}\"}",
            "{placement: {constraints: [node.role==worker]}}", "{placement: {constraints: [node.labels.a==b]}}"]),
        ("cap_add", ["[NET_ADMIN]", "[SYS_TIME, NET_ADMIN]"]),
        ("dns", ["10.0.0.1", "[10.0.0.2, 10.0.0.1]"]),
        ("extra_hosts", ["[\"a:10.0.0.1\"]", "{a: 10.0.0.2, b: 10.0.0.3}", "[b=10.0.0.4]"]),
        ("logging", ["{driver: local, options: {max-size: 1m}}", "{options: {max-file: \"2\"}}", "{driver: syslog}"]),
        ("sysctls", ["[net.core.somaxconn=1]", "{net.core.somaxconn: 2, net.ipv4.tcp_syncookies: 0}"]),
        ("ulimits", ["{nofile: 100}", "{nofile: {soft: 10, hard: 20}, nproc: 5}"]),
        ("tmpfs", ["/run", "[/tmp, /run]", "[\"/run:size=1m\"]"]),
        ("devices", ["[/dev/fuse]", "[\"/dev/null:/dev/fuse:r\"]"]),
        ("restart", ["always", "\"no\"", "on-failure:3"]),
        ("init", ["true", "\"${FLAG:-false}\""]),
        ("build", [".", "{context: ./src, args: [A=1, TAG]}", "{dockerfile: Prod, args: {A: 2}}", "{target: app}"]),
    ];

    private static readonly string[] Variables =
    [
        "TAG=1.0", "TAG=2 # a comment", "export MODE=fast", "MODE=${TAG}-x", "PORT=8", "EMPTY=", "FLAG=true", "REGISTRY=",
        "QUOTED='a $TAG #b'", "QUOTED=\"a\\n${TAG:-t} \\\"b\\\"\"", "QUOTED=a#b", "MODE=$PORT",
        "QUOTED=\"two\nlines\"", "  MODE = spaced ",
        "MODE: yaml", "QUOTED=a\\nb", "QUOTED=\"\\$TAG\"", "MODE=$$TAG", "COMPOSE_PROFILES=debug",
    ];

    private readonly Random _random;

    public GeneratedProject(int seed)
    {
        _random = new Random(seed);
        foreach (var folder in (string[])["", "base/", "part/", "other/"])
        {
            Files[$"{folder}app.env"] = $"A={folder}\nF=${{TAG}}\n{Lines(2)}";
            Files[$"{folder}more.env"] = $"F=more\nG=${{F}}${{A}}\nTAG\n{Lines(2)}";
            Files[$"{folder}key"] = $"key of {folder}";
            if (Chance(0.6))
                Files[$"{folder}.env"] = Lines(4);
        }
        Files["base/common.yaml"] = $"services:\n{Service("root", isBase: true)}"
            + Service("common", isBase: true, Chance(0.3) ? "extends: root" : "");
        Files["part/db.yaml"] = Service("db", isBase: true).Insert(0, "services:\n");
        Files["part/tuned.yaml"] = Service("db", isBase: false).Insert(0, "services:\n");
        var includes = Chance(0.4);
        Files["main.yaml"] = (includes ? $"include: [{Include()}]\n" : "") + MainServices() + """
            networks: {front: , back: }
            volumes: {data: }
            secrets: {key: {file: ./key}, token: {environment: TOKEN}}
            configs: {site: {content: "tag ${TAG:-none}"}}
            """;
        if (Chance(0.6))
        {
            Named.Add(Pick(["prod.yaml", "other/prod.yaml"]));
            Files[Named[1]] = $"services:\n{Service("web", isBase: false, Chance(0.2) ? Extends() : "")}"
                + Service(includes && Chance(0.5) ? "db" : "worker", isBase: false);
        }
        ChooseEnvironment();
    }

    public Dictionary<string, string> Files { get; } = [];

    /// <summary>The Compose files on the command line.</summary>
    public List<string> Named { get; } = ["main.yaml"];

    public Dictionary<string, string> Environment { get; } = new() { ["TOKEN"] = "secret" };

    /// <summary>Relative to the project.</summary>
    public string WorkingFolder { get; private set; } = "";

    public List<string> Profiles { get; } = [];

    public List<string> EnvironmentFiles { get; } = [];

    private string MainServices() => "services:\n" + Service("web", isBase: true, Chance(0.5) ? Extends() : "")
        + Service("worker", isBase: true, Chance(0.3) ? "extends: web" : "", Chance(0.4) ? "profiles: [debug, tools]" : "");

    private string Extends() => Pick(["extends: {file: base/common.yaml, service: common}", "extends: {file: ./base/common.yaml, service: root}"]);

    private string Include() => Pick(
    [
        "part/db.yaml", "{path: [part/db.yaml, part/tuned.yaml]}", "{path: part/db.yaml, project_directory: other}",
        "{path: part/db.yaml, env_file: other/app.env}",
    ]);

    private void ChooseEnvironment()
    {
        (string Name, string Value)[] optional =
        [
            ("TAG", "env"), ("MODE", ""), ("COMPOSE_PROFILES", "x,tools"), ("COMPOSE_PROJECT_NAME", "shop"),
            ("COMPOSE_ENV_FILES", "app.env,other/more.env"), ("COMPOSE_DISABLE_ENV_FILE", "1"),
        ];
        foreach (var (name, value) in optional.Where(_ => Chance(0.15)))
            Environment[name] = value;
        if (Chance(0.2))
            Profiles.Add(Pick(["debug", "x", "*"]));
        if (Chance(0.15))
            EnvironmentFiles.AddRange(["other/app.env", "more.env"]);
        if (!Chance(0.2))
            return;
        var separator = Chance(0.3) ? Environment["COMPOSE_PATH_SEPARATOR"] = "," : ":";
        if (EnvironmentFiles.Count == 0 && !Environment.ContainsKey("COMPOSE_ENV_FILES") && Chance(0.5))
            WorkingFolder = "other";
        Environment["COMPOSE_FILE"] = string.Join(separator, Named.Select(name => WorkingFolder == "" ? name : $"../{name}"));
        Named.Clear();
    }

    /// <param name="isBase">it has an image, and no tags that need an earlier file</param>
    private string Service(string name, bool isBase, params string[] first)
    {
        var lines = first.Where(line => line.Length > 0).Append($"user: {name}").ToList();
        foreach (var (key, values) in Settings)
        {
            if (key == "image" && isBase)
                lines.Add($"image: {Pick(values)}".Replace("app:", $"{name}:", StringComparison.Ordinal));
            else if (key != "image" && Chance(0.2))
                lines.Add($"{key}: {(isBase || Chance(0.8) ? "" : Pick(["!override ", "!reset "]))}{Pick(values)}");
        }
        return $"  {name}:\n{string.Concat(lines.Select(line => $"    {line}\n"))}";
    }

    private string Lines(int count) => string.Concat(Enumerable.Range(0, count).Select(_ => Pick(Variables) + "\n"));

    private bool Chance(double share) => _random.NextDouble() < share;

    private string Pick(string[] values) => values[_random.Next(values.Length)];
}
