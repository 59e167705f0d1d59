using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Services.Specs;

namespace Orchestrator.Tests.Unit.Services;

public sealed class SpecValidatorTests
{
    private const string Colour = "\u001b[31m";

    [TestCase("label")]
    [TestCase("container label")]
    [TestCase("constraint")]
    [TestCase("affinity")]
    public void An_invalid_value_is_accepted_only_if_it_is_already_stored(string place)
    {
        var stored = Spec(place, "1");
        Assert.That(() => SpecValidator.Check(stored), Throws.TypeOf<ApiException>());
        Assert.That(() => SpecValidator.Check(stored with { Mode = new ServiceMode { Replicas = 3 } }, stored), Throws.Nothing);
        Assert.That(() => SpecValidator.Check(Spec(place, "2"), stored), Throws.TypeOf<ApiException>());
    }

    private static ServiceSpec Spec(string place, string value)
    {
        var labels = StringMap.Empty.SetItem("colour", Colour + value);
        var spec = new ServiceSpec
        {
            Name = "web",
            Template = new TaskTemplate { Container = new ContainerSpec { Image = "app:1" } },
            Mode = new ServiceMode { Replicas = 1 },
        };
        return place switch
        {
            "label" => spec with { Labels = labels },
            "container label" => WithContainer(spec, container => container with { Labels = labels }),
            "constraint" => spec with
            {
                Template = spec.Template with { Placement = new Placement { Constraints = [$"node.labels.$ZONE!={value}"] } },
            },
            _ => WithContainer(spec, container => container with { Env = [$"affinity:$KEY!={value}"] }),
        };
    }

    private static ServiceSpec WithContainer(ServiceSpec spec, Func<ContainerSpec, ContainerSpec> change) =>
        spec with { Template = spec.Template with { Container = change(spec.Template.Container) } };
}
