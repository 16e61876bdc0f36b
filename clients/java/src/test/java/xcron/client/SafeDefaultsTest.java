package xcron.client;

import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertFalse;
import static org.junit.Assert.assertThrows;
import static org.junit.Assert.assertTrue;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.Test;

/** What xcron has signed runs a job only if it is a run of that job. */
public class SafeDefaultsTest {
    private static final String URL = "http://shop.test/api";

    private final XCronOptions.Builder options =
        XCronOptions.servers("http://xcron.invalid").signingSecrets(Nodes.SECRET);
    private final XCronTestCall call = XCronTestCall.of(XCronTask.manual("settle", "/settle").asJob().build());
    private final List<Boolean> calls = new CopyOnWriteArrayList<>();
    private final XCronHandler settle = run -> {
        calls.add(run.isTest());
        return XCronOutcome.done("settled");
    };

    @Test
    public void aTestSucceedsAndReachesNoHandlerWhateverItsBody() {
        XCronCallbacks callbacks = new XCronCallbacks(options.callbackUrl(URL).build());

        for (String field : Arrays.asList("day", "xcron_declaration")) {
            Map<String, String> headers =
                call.asTest().body(Collections.singletonMap(field, "1")).getHeaders(Nodes.SECRET, URL + "/settle");

            assertEquals(200, callbacks.handle("POST", "/settle", headers, call.getBody(), settle).getStatus());
            assertEquals(200, callbacks.longJob("POST", "/settle", headers, call.getBody(), settle).getStatus());
            assertEquals(401, callbacks.handle("POST", "/settle", headers, new byte[1], settle).getStatus());
        }
        assertEquals(Collections.emptyList(), calls);
    }

    @Test
    public void aCallbackForAPartnerCannotBeSentOnToAJob() {
        XCronCallbacks callbacks = new XCronCallbacks(options.callbackUrl(URL).build());
        Map<String, String> headers = call.getHeaders(Nodes.SECRET, "http://partner.test/hook");
        headers.put("X-Xcron-Scheduled-Time", "1798131600");

        assertRefused("does not begin with callbackUrl or xcron.callback-url (shop.test/api)",
            callbacks.handle("POST", "/settle", headers, call.getBody(), settle));
        headers.remove(FullSignature.HEADER);
        assertRefused("is missing", callbacks.longJob("POST", "/settle", headers, call.getBody(), settle));
        assertThrows(IllegalStateException.class, () -> callbacks.verify(headers, call.getBody()));
        assertEquals(Collections.emptyList(), calls);

        XCronCallbacks lenient = new XCronCallbacks(options.requireFullSignature(false).build());
        assertEquals(200, lenient.handle(headers, call.getBody(), settle).getStatus());
        assertTrue(lenient.verify(headers, call.getBody()).isPresent());
    }

    @Test
    public void onlyARunOfThisTargetIsVerified() {
        XCronCallbacks callbacks = new XCronCallbacks(options.callbackUrl(URL).build());
        Map<String, String> real = call.getHeaders(Nodes.SECRET, URL + "/settle");
        Map<String, String> test = call.asTest().getHeaders(Nodes.SECRET, URL + "/settle");

        assertTrue(callbacks.verify("POST", "/settle", real, call.getBody()).isPresent());
        assertFalse(callbacks.verify("POST", "/transfer", real, call.getBody()).isPresent());
        assertFalse(callbacks.verify("POST", "/settle", test, call.getBody()).isPresent());
    }

    @Test
    public void aTestStartsNoLongJobEvenWithAToken() {
        XCronCallbacks callbacks = new XCronCallbacks(options.callbackUrl(URL).build());
        Map<String, String> headers = Nodes.headersWithToken(call.asTest(), Nodes.SECRET, URL + "/settle", "A");

        XCronResponse response =
            callbacks.longJob("POST", "/settle", headers, call.getBody(), XCronHandler.acceptTests(settle));

        assertEquals("200 [true]", response.getStatus() + " " + calls);
    }

    @Test
    public void behindAProxyTheRefusalNamesTheSettingThatMendsIt() {
        Map<String, String> headers = call.getHeaders(Nodes.SECRET, URL + "/settle");
        headers.put("Host", "10.0.0.7:8080");

        assertRefused("Behind a proxy, set callbackUrl",
            new XCronCallbacks(options.build()).handle("POST", "/settle", headers, call.getBody(), settle));
        XCronCallbacks mended = new XCronCallbacks(options.callbackUrl(URL).build());
        assertEquals(200, mended.handle("POST", "/settle", headers, call.getBody(), settle).getStatus());
    }

    @Test
    public void theHostOfTheCallbackUrlIsSpeltAsXcronSendsIt() {
        XCronCallbacks callbacks = new XCronCallbacks(options.callbackUrl("http://me:pw@b\u00fccher.test:81").build());
        Map<String, String> headers = call.getHeaders(Nodes.SECRET, "http://xn--bcher-kva.test:81/settle");

        assertEquals(200, callbacks.handle("POST", "/settle", headers, call.getBody(), settle).getStatus());
    }

    private static void assertRefused(String cause, XCronResponse response) {
        String text = new String(response.getBody(), StandardCharsets.UTF_8);
        assertEquals(text, 401, response.getStatus());
        assertTrue(text, text.contains(cause));
    }
}
