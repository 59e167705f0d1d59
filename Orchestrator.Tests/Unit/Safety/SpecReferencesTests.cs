using System.Reflection;
using MessagePack;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Safety;

internal sealed class SpecReferencesTests
{
    /// <summary>Options whose value is a name or a URL, but needs no object of the cluster.</summary>
    private static readonly string[] NoReferences =
    [
        "swarmnet.allow-from", // callers depend on this service, and need not exist
        "swarmnet.container-runtime", // of the nodes' engines
        "swarmnet.group", // a group exists only through its members
        "swarmnet.apparmor-profile", "swarmnet.container-name", "swarmnet.domain.forward-auth-header",
        "swarmnet.domain.forward-auth-signin", "swarmnet.domain.sticky-cookie", "swarmnet.subdomain",
    ];

    [Test]
    public void Every_option_that_names_an_object_is_listed()
    {
        var unlisted =
            from option in ServiceOptions.All
            where option.Type.Name is "service" or "secret" or "config" or "network" or "volume" or "image" or "name" or "url"
            let value = option.Type.Name == "url" ? "http://target" : "target"
            let spec = new ServiceSpec
            {
                Name = "web", Template = new() { Container = new() { Image = "app" } },
                Labels = StringMap.Empty.Add(GatewayOptions.Domains.Label, "a.test").Add(option.Label, value),
            }
            where !SpecReferences.Kinds.Any(kind => SpecReferences.Of(spec, kind).Contains(value))
            select option.Label;
        Assert.That(unlisted, Is.EquivalentTo(NoReferences));
    }

    [Test]
    public void Every_field_that_holds_a_reference_is_listed()
    {
        Type[] references = [typeof(FileReference), typeof(NetworkAttachment), typeof(Mount), typeof(FileId), typeof(NetworkId), typeof(ServiceId)];
        Assert.That(
            FieldsOf(typeof(ServiceSpec)).Distinct(),
            Is.EquivalentTo(["ContainerSpec.Configs", "ContainerSpec.Mounts", "ContainerSpec.Secrets", "TaskTemplate.Networks"]),
            "add the new field to SpecReferences, and then here");

        IEnumerable<string> FieldsOf(Type type) =>
            from field in type.GetProperties()
            where field.GetCustomAttribute<KeyAttribute>() is not null
            from held in field.PropertyType.GenericTypeArguments.Append(field.PropertyType)
            from name in references.Contains(held) ? [$"{type.Name}.{field.Name}"] : FieldsOf(held)
            select name;
    }

    [Test]
    public async Task A_pull_secret_is_in_use_until_its_service_is_removed()
    {
        await using var shop = await CommandCluster.StartAsync();
        shop.Cluster.Plane.AddVersion("login");
        await shop.SucceedAsync($"service create -d --no-resolve-image --name web --label {WorkloadLabels.PullSecrets}=absent,login app");
        shop.Cluster.Plane.AddVersion("login");
        var refusal = await shop.RunAsync("secret rm login");
        Assert.That(refusal.ExitCode, Is.EqualTo(4));
        Assert.That(refusal.Error, Does.Contain("in use by the following service: web"));
        await shop.SucceedAsync("service rm web");
        await shop.SucceedAsync("secret rm login");
    }
}
