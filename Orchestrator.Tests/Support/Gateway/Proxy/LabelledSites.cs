using System.Text;
using Orchestrator.Control.Gateway;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Tests.Support.Gateway.Proxy;

/// <summary>Configures a proxy as the leader would, from labels. The secret <c>users</c> exists.</summary>
internal sealed class LabelledSites
{
    public const string Login = "Authorization: Basic YWRtaW46cGFzc3dvcmQ=";

    private readonly Dictionary<ServiceId, ProxyTask[]> _tasks = [];

    public LabelledSites()
    {
        Plane.Apply(Change.Create(new SwarmNetwork
        {
            Id = new("net-app"), Spec = new() { Name = "app" }, Subnet = "10.0.1.0/24", Gateway = "10.0.1.1",
        }));
        var users = "admin:{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g="u8.ToArray();
        Plane.Apply(Change.Create(new Secret { Id = new FileId("users"), Name = "users", Data = users }));
    }

    private ControlPlane Plane { get; } = new();

    public ProxyConfig Config => RecordSerializer.Deserialize<ProxyConfig>(RecordSerializer.Serialize(new ProxyConfig
    {
        Services =
        [
            .. from service in Plane.State.Services.Values
               let http = HttpServices.Of(Plane.State, service)
               where http is not null
               select new ProxyService { Id = service.Id, Http = http, Tasks = [.. _tasks[service.Id]] },
        ],
    }));

    /// <param name="options">labels without <c>swarmnet.domain.</c>, as <c>NAME=VALUE</c></param>
    public LabelledSites Add(string name, string? domain, ProxyTask[] tasks, params string[] options)
    {
        var labels = StringMap.Empty;
        if (domain is not null)
            labels = labels.Add(GatewayOptions.Domains.Label, domain).Add(GatewayOptions.Tls.Label, "off");
        foreach (var option in options.Select(text => text.Split('=', 2)))
            labels = labels.SetItem($"swarmnet.domain.{option[0]}", option[1]);
        var id = Plane.AddService(name, 0, spec => spec with
        {
            Labels = labels, Template = spec.Template with { Networks = [new NetworkAttachment { Network = "net-app" }] },
        });
        _tasks[id] = tasks;
        return this;
    }

    public LabelledSites AddPage(string name)
    {
        Plane.Apply(Change.Create(new Config { Id = new FileId(name), Name = name, Data = Encoding.UTF8.GetBytes($"<p>{name}") }));
        return this;
    }
}
