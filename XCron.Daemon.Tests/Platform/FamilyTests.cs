using XCron.Daemon.Contract;

namespace XCron.Daemon.Tests.Platform;

internal sealed class FamilyTests
{
    [TestCase("order/880157/cancel", "order/*/cancel")]
    [TestCase("order:7.cancel_1-2", "order:*.cancel_*-*")]
    [TestCase("sku/ab12cd34/price", "sku/*/price")]
    [TestCase("sku/ab12cd3/v2", "sku/ab12cd3/v2")]
    [TestCase("settlement/nightly", "settlement/nightly")]
    [TestCase("user/deadbeef-cafe-4abc-abcd-abcdefabcdef/remind", "user/*/remind")]
    [TestCase("x-3F2504E0-4F89-11D3-9A0C-0305E82C3301", "x-*")]
    [TestCase("//1//", "//*//")]
    public void Each_id_in_a_name_becomes_a_star(string name, string family) =>
        Assert.That(Family.Of(name, "http://shop/1"), Is.EqualTo(family));

    [TestCase("http://10.0.0.7:8080/orders/12/cancel", "http://10.0.0.7:8080/orders/*/cancel")]
    [TestCase("https://shop/cancel?id=12&why=unpaid", "https://shop/cancel?id=*&why=unpaid")]
    [TestCase("http://10.0.0.7", "http://10.0.0.7")]
    [TestCase("http://shop/订单/12", "http://shop/订单/*")]
    public void A_task_without_a_name_goes_by_its_url_and_keeps_its_host(string url, string family) =>
        Assert.That(Family.Of("", url), Is.EqualTo(family));

    [Test]
    public void A_url_that_a_list_has_cut_keeps_its_family([Range(100, 130)] int length, [Values("a", "订")] string word)
    {
        var url = $"http://shop/{string.Concat(Enumerable.Repeat(word, length - 12))}/abcdef12345/and/more";

        Assert.That(Family.Of("", url[..Math.Min(url.Length, Family.MaxBytes)]), Is.EqualTo(Family.Of("", url)));
    }
}
